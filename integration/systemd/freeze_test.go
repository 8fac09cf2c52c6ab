package systemd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func (s *Site) awaitPaused(m *Machine, all ...Stock) {
	s.T.Helper()
	for _, p := range all {
		s.AwaitState(m, p.Name, "is paused", func(found api.Service) bool { return found.State == api.ServicePaused })
	}
}

const guardOfPostgres = "cat /run/edgeraft-services/postgresql/guard"

func TestFrozenServices(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	tokens := s.InstallDog()
	all := []Stock{StockDog, stockIdler, StockUnits[3], StockProject}
	one := s.Machines[0]
	one.Write("/etc/systemd/system/tunnel.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/true\n")
	one.refuses("systemctl daemon-reload; edgeraft service add tunnel --freeze", "tunnel.service cannot be paused")
	s.AddStock(all, "--freeze --ttl 12s")
	allowOverlaps := s.ForbidOverlaps(ProcessNames(all)...)
	defer func() { allowOverlaps() }()

	s.step("the switch is away", func() {
		s.KeepsProcesses(one, all, func() {
			s.UnplugAll(true)
			s.awaitPaused(one, all...)
			one.Says("edgeraft service status dog", "dog: paused on device-1")
			one.refuses("timeout 60 systemctl reload dog", "Job for dog.service failed")
			// This takes longer than the watchdog of the unit.
			one.Soon("docker inspect -f '{{.State.Health.Status}}' shop-web-1", "unhealthy")
			s.UnplugAll(false)
		})
	})
	s.step("two supervisors die in one outage", func() {
		s.KeepsProcesses(one, []Stock{StockUnits[3]}, func() {
			s.UnplugAll(true)
			s.awaitPaused(one, all...)
			for range 2 {
				guard := one.Says(guardOfPostgres)
				one.Says(SignalMain + "KILL edgeraft-service@postgresql")
				one.Soon(fmt.Sprintf("next=$(%s) && test $next != %s && cat /proc/$next/cgroup", guardOfPostgres, guard), ".scope")
			}
			s.UnplugAll(false)
		})
		s.served(all)
	})
	s.step("the supervisors are killed", func() {
		s.KeepsProcesses(one, all, func() {
			for _, p := range all {
				one.Says(SignalMain + "KILL edgeraft-service@" + p.Name)
				one.Soon("journalctl --unit edgeraft-service@"+p.Name, "has outlasted its supervisor")
			}
		})
		one.Says("echo later >/var/lib/dog/note && edgeraft service move dog device-2")
		s.Machines[1].Says("cat /var/lib/dog/note", "later")
	})
	s.step("the holder is cut off", func() { s.neverThaws(s.Holder(StockDog.Name), tokens) })
	s.step("containers by hand during a pause", func() {
		m := s.Holder(StockProject.Name)
		allowOverlaps()
		s.Net.Isolate(m.Number)
		s.awaitPaused(m, StockProject)
		m.Says("cd /srv/shop && docker rm --force shop-web-1 shop-worker-1 && docker compose up -d; true")
		m.Soon("cat /sys/fs/cgroup/system.slice/docker-$(docker inspect -f '{{.Id}}' shop-web-1).scope/cgroup.freeze", "1")
		s.Net.Heal()
		s.served(all)
		allowOverlaps = s.ForbidOverlaps(ProcessNames(all)...)
	})
	s.step("its agent hangs", func() {
		m := s.Holder(StockDog.Name)
		old := tokens.Newest()
		m.Says(SignalMain + "STOP edgeraft")
		s.awaitToken(tokens, old+1)
		m.Soon("journalctl --unit edgeraft-service@dog", "the connections of the paused service to "+s.Net.Addr(clientDevice)+" are reset")
		m.Says(SignalMain + "CONT edgeraft")
	})
	s.step("supervisor and guard hang", func() {
		m := s.Holder(StockDog.Name)
		old := tokens.Newest()
		m.Says(`pkill -STOP --full "edgeraft service-(guard|supervise) dog$"`)
		s.awaitToken(tokens, old+1)
	})
	s.step("a shutdown during a pause", func() {
		m := s.Holder(StockDog.Name)
		s.Net.Unplug(m.Number, true)
		s.awaitPaused(m, StockDog)
		m.powerOff()
		s.served(all, Without(s.Machines, m)...)
	})
	if late := tokens.Late(); late > 0 {
		t.Errorf("%d messages of a paused service arrived after those of its successor", late)
	}
}

// neverThaws cuts a holder off until another device has taken over.
func (s *Site) neverThaws(m *Machine, tokens *lab.Tokens) {
	old := s.AwaitState(m, StockDog.Name, "runs", func(found api.Service) bool { return found.State == api.ServiceRunning }).Token
	s.Net.Isolate(m.Number)
	s.awaitPaused(m, StockDog)
	count := m.Says("tail -n 1 /var/lib/dog/count")
	s.awaitToken(tokens, old+1)
	if now := m.Says("tail -n 1 /var/lib/dog/count"); now != count || strings.Contains(count, "SIGTERM") {
		s.T.Errorf("the paused program has counted from %s to %s", count, now)
	}
	s.Net.Heal()
	m.Soon("! pgrep --exact dog", "")
}
