package systemd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// quickCard keeps the agent's log in memory, because the disk of a busy test machine is too slow for --fast.
func quickCard(m *Machine) {
	m.Command.Args = append(m.Command.Args, "--tmpfs=/var/lib/edgeraft")
	dir := filepath.Join(m.Dir, "upper/etc/systemd/system/edgeraft.service.d")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		m.T.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "volatile.conf"), []byte("[Service]\nEnvironment=EDGERAFT_VOLATILE_STORAGE=allow\n"), 0o644); err != nil {
		m.T.Fatal(err)
	}
}

// endsEarly pulls the holder's cable, and reports whether the lease has ended before half of the TTL.
func (s *Site) endsEarly(p Stock, ttl time.Duration) bool {
	m := s.Holder(p.Name)
	others := Without(s.Machines, m)
	began := time.Now()
	s.Net.Unplug(m.Number, true)
	defer s.Net.Unplug(m.Number, false)
	s.AwaitState(others[0], p.Name, "moves", func(found api.Service) bool { return found.Device != "" && found.DeviceName != m.Name() })
	early := time.Since(began) < ttl/2
	s.served([]Stock{p}, others...)
	return early
}

func TestFastFailover(t *testing.T) {
	t.Parallel()
	const ttl = 40 * time.Second
	s := NewCustomSite(t, Newest, "", quickCard)
	nginx := StockUnits[2]
	all := []Stock{nginx}
	s.AddStock(all, "--fast --ttl "+ttl.String())
	defer s.ForbidOverlaps(nginx.Process)()
	one := s.Holder(nginx.Name)
	one.Says("edgeraft locks --json", `"lease_ms":1500`)
	one.Says("! edgeraft service add nginx --freeze=false", "needs --fast=false")

	s.step("the agent hangs and restarts", func() {
		s.KeepsProcesses(one, all, func() {
			one.Says(SignalMain + "STOP edgeraft")
			one.Soon("systemctl status edgeraft-service@nginx", "paused here")
			one.Says(SignalMain + "KILL edgeraft")
		})
	})
	s.step("the switch is away", func() {
		s.KeepsProcesses(one, all, func() {
			s.Net.Loss(100)
			s.awaitPaused(one, nginx)
			s.Net.Loss(0)
		})
	})
	s.step("a firewall drops the knocks", func() {
		const rule = "INPUT --protocol tcp --dport 7521 --jump DROP"
		one.Says("iptables --insert " + rule)
		one.Soon("edgeraft service status nginx", "a firewall drops")
		one.Says("iptables --delete " + rule)
		s.AwaitState(one, nginx.Name, "is fast again", func(found api.Service) bool { return found.NoLease == "" })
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
