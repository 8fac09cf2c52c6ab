package systemd

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// The site has nginx in place of the manual's service.
const (
	addNginx  = "edgeraft service add nginx"
	nginxData = "/var/www/html"
)

// typed returns the first block of commands below a heading, as a script that ends at the first failure.
func (s *Site) typed(page, heading string, oldNew ...string) string {
	s.T.Helper()
	return "set -e\n" + strings.NewReplacer(oldNew...).Replace(s.block(page, heading))
}

// protectNginx makes nginx a service with data, and returns its holder.
func (s *Site) protectNginx(options string) *Machine {
	s.T.Helper()
	s.Machines[0].Says("systemctl enable --now nginx && " + addNginx + " --data " + nginxData + " " + options)
	s.On(s.Machines[1:], addNginx)
	return s.Holder("nginx")
}

// failOverNginx cuts the holder's power, and expects its newest file on the next holder.
func (s *Site) failOverNginx() {
	s.T.Helper()
	holder := s.Holder("nginx")
	holder.Write(nginxData+"/hours.txt", "open")
	s.AwaitCopies("nginx")
	s.CutPower(holder)
	s.Holder("nginx", Without(s.Machines, holder)...).Soon("curl -fsS http://localhost/hours.txt", "open")
}

func TestStatusShowsTheReleaseOfEachDevice(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Oldest)
	const page, heading = "operate/upgrading.md", "See which release each device runs"
	for _, m := range s.Machines {
		row := regexp.MustCompile(`(?m)^` + m.Name() + ` .* 0\.8\.1\b`)
		lab.Eventually(t, "the status has the release of "+m.Name(), SiteTime, func() error {
			out, err := s.Machines[0].Shell(s.typed(page, heading))
			if err == nil && !row.MatchString(out) {
				err = fmt.Errorf("no row matches %v:\n%s", row, out)
			}
			return Paced(err)
		})
	}
}

func TestHeartbeatStopsWithTheCluster(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Oldest)
	var pings atomic.Int64
	outside := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { pings.Add(1) })}
	address := s.Net.Addr(clientDevice) + ":80"
	listener := s.Net.Listen(clientDevice, address)
	go func() { _ = outside.Serve(listener) }() // It fails only when it is closed.
	t.Cleanup(func() { _ = outside.Close() })

	m := s.Machines[0]
	m.Says("mkdir -p /etc/cron.d")
	m.Says(s.typed("operate/monitoring.md", "Notice when the whole site is dark", "https://hc-ping.com", "http://"+address))
	_, command, found := strings.Cut(m.Says("cat /etc/cron.d/edgeraft-heartbeat"), " * * * * root ")
	if !found {
		t.Fatal("the file for cron has no schedule and user")
	}
	asCron := "env -i PATH=/usr/bin:/bin sh -c " + format.Quoted(command)

	m.Says("edgeraft status --wait 2m")
	if out := m.Says(asCron); out != "" || pings.Load() != 1 {
		t.Errorf("a healthy cluster sent %d pings, and cron would mail %q", pings.Load(), out)
	}

	for _, other := range s.Machines[1:] {
		s.CutPower(other)
	}
	m.Soon("! edgeraft status", "")
	if _, err := m.Shell(asCron); err == nil || pings.Load() != 1 {
		t.Errorf("without a quorum, the line gave %v, and the pings are %d", err, pings.Load())
	}
}

func TestRunningClusterMovesToMQTT(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Oldest)
	const page = "operate/mqtt.md"
	broker := harness.NewBroker(t, s.Net, clientDevice, true)
	broker.Start()
	holder := s.protectNginx("--ttl 10s") // That TTL is too short for the timing of MQTT.

	holder.Says(s.typed(page, "Prepare the services", " ha ", " nginx "))
	for _, m := range s.Machines {
		m.Put(broker.Path("ca.pem"), "/etc/edgeraft/ca.pem")
		m.Says(`chmod 644 /etc/edgeraft/ca.pem && echo 'mqtt.ca_file = "/etc/edgeraft/ca.pem"' >>/etc/edgeraft/edgeraft.toml`)
		m.Says(s.typed(page, "Connect each device", "broker.example.com", s.Net.Addr(clientDevice),
			"sudo nano", "echo "+format.Quoted(harness.BrokerPassword)+" >"))
		m.Says("edgeraft status --wait 2m", "Everything is fine.")
	}
	for _, m := range s.Machines {
		m.Says(s.typed(page, "Switch UDP off"), "Everything is fine.")
	}

	s.Net.LoseUDP(100)
	s.Holder("nginx").Says("edgeraft service test nginx", "ran on each standby")
	s.failOverNginx()
}

func TestClusterOverAVPN(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Oldest)
	s.tunnel()
	for _, m := range s.Machines {
		m.Soon("! edgeraft get color", "") // The devices no longer share a network.
	}
	s.OnAll(s.typed("operate/vpn.md", "Give each device the addresses"))
	first, last := s.Machines[0], s.Machines[2]
	first.Says("edgeraft status --wait 2m", "Everything is fine.")

	first.Says("edgeraft members remove " + last.Name() + " && edgeraft invite")
	last.Says("edgeraft join --as-new --yes --wait 2m && edgeraft status --wait 2m", "Everything is fine.")
	last.Says("edgeraft members list", "udp 10.8.0.")

	s.protectNginx("")
	s.failOverNginx()
}
