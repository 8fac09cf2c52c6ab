package systemd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// quickCard keeps the agent's log in memory, because the disk of a busy test machine is too slow for --fast.
func quickCard(m *machine) {
	m.command.Args = append(m.command.Args, "--tmpfs=/var/lib/edgeraft")
	dir := filepath.Join(m.dir, "upper/etc/systemd/system/edgeraft.service.d")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "volatile.conf"), []byte("[Service]\nEnvironment=EDGERAFT_VOLATILE_STORAGE=allow\n"), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

// endsEarly pulls the holder's cable, and reports whether the lease has ended before half of the TTL.
func (s *site) endsEarly(p stock, ttl time.Duration) bool {
	m := s.holder(p.name)
	others := without(s.machines, m)
	began := time.Now()
	s.net.Unplug(m.i, true)
	defer s.net.Unplug(m.i, false)
	s.awaitState(others[0], p.name, "moves", func(found api.Service) bool { return found.Device != "" && found.DeviceName != m.name() })
	early := time.Since(began) < ttl/2
	s.served([]stock{p}, others...)
	return early
}

func TestFastFailover(t *testing.T) {
	t.Parallel()
	const ttl = 40 * time.Second
	s := newCustomSite(t, newest, "", quickCard)
	nginx := stockUnits[2]
	all := []stock{nginx}
	s.addStock(all, "--fast --ttl "+ttl.String())
	defer s.forbidOverlaps(nginx.process)()
	one := s.holder(nginx.name)
	one.says("edgeraft locks --json", `"lease_ms":1500`)
	one.says("! edgeraft service add nginx --freeze=false", "needs --fast=false")

	s.step("the agent hangs and restarts", func() {
		s.keepsProcesses(one, all, func() {
			one.says(signalMain + "STOP edgeraft")
			one.soon("systemctl status edgeraft-service@nginx", "paused here")
			one.says(signalMain + "KILL edgeraft")
		})
	})
	s.step("the switch is away", func() {
		s.keepsProcesses(one, all, func() {
			s.net.Loss(100)
			s.awaitPaused(one, nginx)
			s.net.Loss(0)
		})
	})
	s.step("a firewall drops the knocks", func() {
		const rule = "INPUT --protocol tcp --dport 7521 --jump DROP"
		one.says("iptables --insert " + rule)
		one.soon("edgeraft service status nginx", "a firewall drops")
		one.says("iptables --delete " + rule)
		s.awaitState(one, nginx.name, "is fast again", func(found api.Service) bool { return found.NoLease == "" })
	})
	s.step("a pulled cable", func() {
		// A busy machine may make a leader doubt its own sight, and wait for the TTL.
		for range 3 {
			if s.endsEarly(nginx, ttl) {
				return
			}
		}
		t.Error("each failover has taken the TTL")
	})
}
