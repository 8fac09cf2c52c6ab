package services

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

// rival is a tool that keeps nginx and its virtual IP on one of three devices. All come from Debian, run
// under systemd, and keep their default timing.
type rival struct {
	name      string
	setUp     func(s *systemd.Site)
	processes string // matches the command lines of all its daemons
	decider   string // matches that of the process which stops nginx on its device
}

const rivalIP = "10.77.0.80"

var rivals = []rival{
	{"edgeraft", setUpEdgeraft, "^[^ ]*edgeraft ", "^[^ ]*edgeraft service-supervise"},
	{"pacemaker", setUpPacemaker, "^[^ ]*/(corosync|pacemaker)", "^[^ ]*/pacemaker-controld"},
	{"keepalived", setUpKeepalived, "^[^ ]*/keepalived", "^[^ ]*/keepalived"},
	{"etcd", setUpEtcd, "^[^ ]*/etcd", "^[^ ]*/etcdctl"},
}

func setUpEdgeraft(s *systemd.Site) {
	deb := systemd.BuildPackage(s.T, "0.8.1")
	for _, m := range s.Machines {
		m.InstallPackage(deb)
	}
	systemd.Form(s.T, s.Machines)
	s.Machines[0].Says("edgeraft service add nginx --accept /var/www/html --ip " + rivalIP + " " + *faultMode)
	s.On(s.Machines[1:], "edgeraft service add nginx")
}

const corosyncConf = `totem {
	version: 2
	cluster_name: lab
}
system {
	sched_rr: no
	allow_knet_handle_fallback: yes
}
logging {
	to_syslog: yes
}
quorum {
	provider: corosync_votequorum
}
nodelist {
`

// fenceAgent asks for a power cut by a file in a folder that all devices share, and waits until the
// benchmark has made it. It stands for a switched power strip that never fails.
const fenceAgent = `#!/bin/sh
[ "$1" = -o ] && action=$2 || while IFS== read -r key value; do
	case $key in action) action=$value ;; nodename | port | plug) node=$value ;; esac
done
case $action in
metadata) echo '<resource-agent name="fence_strip"><parameters><parameter name="port"/></parameters><actions>
	<action name="off"/><action name="reboot"/><action name="monitor"/><action name="metadata"/></actions></resource-agent>' ;;
off | reboot) touch "/strip/$node"; while [ -e "/strip/$node" ]; do sleep 0.1; done ;;
esac
`

func setUpPacemaker(s *systemd.Site) {
	conf := corosyncConf
	for _, m := range s.Machines {
		conf += fmt.Sprintf("\tnode {\n\t\tname: %s\n\t\tnodeid: %d\n\t\tring0_addr: %s\n\t}\n", m.Name(), m.Number, s.Net.Addr(m.Number))
	}
	for _, m := range s.Machines {
		m.Write("/etc/corosync/corosync.conf", conf+"}\n")
		m.Write("/usr/sbin/fence_strip", fenceAgent)
	}
	s.OnAll("chmod +x /usr/sbin/fence_strip && systemctl enable --now corosync pacemaker")
	one := s.Machines[0]
	one.Soon("crm_mon -1", "Online: [ device-1 device-2 device-3 ]")
	one.Says(`crm --force configure <<EOF
primitive strip stonith:fence_strip params pcmk_host_list="device-1 device-2 device-3"
primitive ip ocf:heartbeat:IPaddr2 params ip=` + rivalIP + ` cidr_netmask=24 op monitor interval=10s
primitive nginx systemd:nginx op monitor interval=10s timeout=100s
group web ip nginx meta resource-stickiness=100
commit
EOF`)
}

func setUpKeepalived(s *systemd.Site) {
	for _, m := range s.Machines {
		m.Write("/etc/keepalived/keepalived.conf", fmt.Sprintf(`global_defs {
	script_user root
	enable_script_security
}
vrrp_instance web {
	interface eth0
	virtual_router_id 80
	priority %d
	nopreempt
	virtual_ipaddress {
		%s/24
	}
	notify_master "/usr/bin/systemctl start nginx"
	notify_backup %[3]q
	notify_fault %[3]q
	notify_stop %[3]q
}
`, 200-50*m.Number, rivalIP, "/usr/bin/systemctl stop nginx"))
		m.Write("/etc/systemd/system/nginx.service.d/ha.conf", "[Unit]\nBindsTo=keepalived.service\nAfter=keepalived.service\n")
		m.Write("/etc/systemd/system/keepalived.service.d/ha.conf", "[Service]\nRestart=always\n")
	}
	s.OnAll("systemctl daemon-reload && systemctl enable --now keepalived")
}

func setUpEtcd(s *systemd.Site) {
	var members []string
	for _, m := range s.Machines {
		members = append(members, fmt.Sprintf("%s=http://%s:2380", m.Name(), s.Net.Addr(m.Number)))
	}
	for _, m := range s.Machines {
		m.Write("/etc/default/etcd", fmt.Sprintf("ETCD_LISTEN_PEER_URLS=http://%s:2380\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://%[1]s:2380\nETCD_NAME=%s\nETCD_INITIAL_CLUSTER=%s\n",
			s.Net.Addr(m.Number), m.Name(), strings.Join(members, ",")))
		m.Write("/etc/systemd/system/web.service", fmt.Sprintf(`[Unit]
After=etcd.service
[Service]
ExecStart=/usr/bin/etcdctl lock web -- sh -c 'ip address add %s/24 dev eth0; arping -U -c 1 -I eth0 %[1]s & exec nginx -g "daemon off;"'
ExecStopPost=-ip address del %[1]s/24 dev eth0
Restart=always
RestartSec=1
[Install]
WantedBy=multi-user.target
`, rivalIP))
	}
	s.OnAll("systemctl enable --now etcd web")
}

// contest is the site of one rival.
type contest struct {
	*systemd.Site
	strip string // the folder of fenceAgent
}

func newContest(b *testing.B) *contest {
	systemd.NeedSystemd(b)
	c := &contest{&systemd.Site{T: b, Net: lab.New(b, 4)}, b.TempDir()}
	const script = `set -e; cd "$1"; : >etc/resolv.conf; echo '127.0.0.1 localhost device-1 device-2 device-3' >etc/hosts
		chroot . systemctl disable nginx corosync pacemaker keepalived etcd
		chroot . systemctl mask apt-daily.timer apt-daily-upgrade.timer console-getty systemd-firstboot`
	c.Root = lab.CustomDebianRoot(b, systemd.Oldest, "minbase", script, slices.Concat(systemd.Packages, []string{
		"nginx", "curl", "iputils-arping", "pacemaker", "pacemaker-cli-utils", "crmsh", "keepalived", "etcd-server", "etcd-client"})...)
	for i := range 3 {
		m := c.NewMachine(i + 1)
		m.Command.Args = append(m.Command.Args, "--bind="+c.strip+":/strip", "--capability=CAP_IPC_LOCK")
		c.Machines = append(c.Machines, m)
	}
	c.PowerOn(c.Machines...)
	return c
}

// observe serves the power strip for a while, and returns the end of the last outage of the client.
func (c *contest) observe(began time.Time, window time.Duration) (outage time.Duration, served bool) {
	for served = true; time.Since(began) < window; time.Sleep(200 * time.Millisecond) {
		for _, m := range c.Machines {
			if _, err := os.Stat(filepath.Join(c.strip, m.Name())); err == nil {
				c.CutPower(m)
				_ = os.Remove(filepath.Join(c.strip, m.Name())) // otherwise the next round tries again
			}
		}
		_, err := c.Client("curl -fsS --max-time 0.3 http://" + rivalIP)
		if !served {
			outage = time.Since(began)
		}
		served = err == nil
	}
	return outage, served
}

// settle waits until all devices are on, and one of them runs nginx.
func (c *contest) settle() *systemd.Machine {
	for range 10 {
		c.PowerOn(slices.DeleteFunc(slices.Clone(c.Machines), func(m *systemd.Machine) bool { return m.Proc.Running() })...)
		_, served := c.observe(time.Now(), 12*time.Second)
		on := systemd.DevicesWith(c.Processes(nil), "nginx")
		if served && len(on) == 1 && !slices.ContainsFunc(c.Machines, func(m *systemd.Machine) bool { return !m.Proc.Running() }) {
			return c.Machines[on[0]-1]
		}
	}
	c.T.Fatal("nginx does not settle on one device")
	return nil
}

// BenchmarkRivals strikes the device with nginx with each kind of fault in turn, and watches for 30 s.
// Then that device is switched off and on, so that each fault meets a healthy cluster.
func BenchmarkRivals(b *testing.B) {
	for _, r := range rivals {
		b.Run(r.name, func(b *testing.B) {
			c := newContest(b)
			r.setUp(c.Site)
			m := c.settle()
			fmt.Printf("%s\tidle memory (PSS): %d MiB\n", r.name, sumOver(m, r.processes, "smaps_rollup", "Pss")>>10)
			var overlapped atomic.Bool
			defer c.WatchOverlaps([]string{"nginx"}, func(string, []int) { overlapped.Store(true) })()
			kinds := []struct {
				name   string
				strike func()
			}{
				{"power cut", func() { c.CutPower(m) }},
				{"pulled cable", func() { c.Net.Unplug(m.Number, true) }},
				{"partition", func() { c.Net.Isolate(m.Number) }},
				{"killed daemon", func() { m.Says("pkill -KILL --full '" + r.decider + "'") }},
				{"hung daemon", func() { m.Says("pkill -STOP --full '" + r.decider + "'") }},
			}
			for i := range *faultCount {
				kind := kinds[i%len(kinds)]
				for _, only := range kinds {
					if only.name == *faultKind {
						kind = only
					}
				}
				overlapped.Store(false)
				began := time.Now()
				kind.strike()
				outage, served := c.observe(began, 30*time.Second)
				fmt.Printf("%s\t%s\tserved: %t, after %.1f s\ttwo copies: %t\n", r.name, kind.name, served, outage.Seconds(), overlapped.Load())
				c.CutPower(m)
				c.Net.Heal()
				m = c.settle()
			}
		})
	}
}
