package systemd

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
)

// lateLease takes the carrier and the DHCP server from NetworkManager, while the service keeps running.
func (s *Site) lateLease() {
	const ip = "10.77.0.61"
	m, router := s.Machines[0], s.Machines[2]
	own := s.Net.Addr(m.Number)
	serve := fmt.Sprintf("systemd-run --unit router dnsmasq --keep-in-foreground --port 0 --dhcp-authoritative --dhcp-option 3 --dhcp-option 6 "+
		"--dhcp-range 10.77.0.0,static,255.255.255.0 --dhcp-host %s,%s", m.Says("cat /sys/class/net/eth0/address"), own)
	router.Says(serve)
	m.Write("/etc/NetworkManager/conf.d/lab.conf", "[main]\nno-auto-default=*\n[device]\nmanaged=true\ncarrier-wait-timeout=0\n")
	m.Says("echo 0 | tee /proc/sys/net/ipv4/conf/*/promote_secondaries && systemctl start NetworkManager")
	m.Says("nmcli connection add type ethernet ifname eth0 con-name lan ipv6.method ignore ipv4.dhcp-timeout infinity && nmcli connection up lan")
	m.Soon("edgeraft service move redis-server device-1 && edgeraft service pin redis-server", "")

	router.Says("systemctl stop router")
	s.Net.Unplug(m.Number, true)
	m.Soon("! ip address | grep -F "+own+"/ && ip address", ip+"/32")
	s.Net.Unplug(m.Number, false)
	router.Says(serve)
	m.Soon("ip route get "+s.Net.Addr(clientDevice), "src "+own+" ")
	m.Soon("ip -br -4 address show eth0", own+"/24 "+ip+"/32")
	m.Soon("edgeraft service unpin redis-server && edgeraft service move redis-server device-2", "")
	m.Says("ip route get "+s.Net.Addr(clientDevice), "src "+own+" ")
	m.Says("systemctl stop NetworkManager")
}

// newRouter first gives the address to the client, and then takes the network from all devices.
func (s *Site) newRouter() {
	const name, ip = "redis-server", "10.77.0.61"
	one := s.Machines[0]
	one.Says("edgeraft service stop " + name)
	s.Net.Renumber(clientDevice, ip+"/24")
	one.Says("edgeraft service start " + name)
	m := s.Holder(name)
	m.Soon("edgeraft service status "+name, "another device has this address")
	s.Net.Renumber(clientDevice, s.Net.Addr(clientDevice)+"/24")
	m.Soon("ip address", ip+"/32")

	m.Says("edgeraft service add " + name + " --ip " + ip + "/24%eth0")
	s.Net.Renumber(m.Number)
	s.AwaitState(m, name, "leaves a device without an address", func(found api.Service) bool {
		return found.State == api.ServiceRunning && found.DeviceName != m.Name()
	})
	s.Net.Renumber(m.Number, s.Net.Addr(m.Number)+"/24")
	m.Says("edgeraft service add " + name + " --ip " + ip + "/24")

	for _, m := range s.Machines {
		s.Net.Renumber(m.Number, fmt.Sprintf("10.88.0.%d/24", m.Number))
	}
	one.Soon("edgeraft service restart "+name, "")
	one.Soon("edgeraft status --json; true", "is in the network 10.88.0.0/24, and not in 10.77.0.0/24")
	m = s.Holder(name)
	m.Says("redis-cli ping && edgeraft service add "+name+" --ip 10.88.0.61 && ip address", "PONG", "10.88.0.61/32")
	one.Soon("! edgeraft status | grep 'virtual IP'", "")
}
