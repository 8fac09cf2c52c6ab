package services

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/systemd"
)

// withData returns a program with further options, for which `service add` has no note.
func withData(p systemd.Stock, folder string) systemd.Stock {
	p.Options += " --data " + folder
	p.Note = "runs here"
	p.Left = ""
	return p
}

// BenchmarkOutages takes the switch away for a minute, and counts the restarts of services with --freeze.
func BenchmarkOutages(b *testing.B) {
	s := systemd.NewSite(b, systemd.Newest)
	s.InstallDog()
	all := []systemd.Stock{
		systemd.StockDog, withData(systemd.StockUnits[0], "/var/lib/mosquitto"), withData(systemd.StockUnits[3], "/var/lib/postgresql"),
		withData(systemd.StockProject, "/var/lib/docker/volumes/shop_orders/_data"),
	}
	s.AddStock(all, "--freeze")
	defer s.ForbidOverlaps(systemd.ProcessNames(all)...)()
	one := s.Machines[0]
	var thaws, adoptions []time.Duration
	for i := 1; i <= *faultCount && !b.Failed(); i++ {
		s.KeepsProcesses(one, all, func() {
			s.UnplugAll(true)
			time.Sleep(time.Minute)
			s.UnplugAll(false)
			began := time.Now()
			awaitPort(s, "10.77.0.75:8080")
			thaws = append(thaws, time.Since(began))
		})
		s.KeepsProcesses(one, all, func() {
			began := time.Now()
			replaceSupervisor(one, "postgresql", systemd.SignalMain+"KILL edgeraft-service@postgresql")
			s.Holder("postgresql")
			adoptions = append(adoptions, time.Since(began))
		})
		fmt.Printf("outage %d\tand a killed supervisor\tthe same processes: %t\n", i, !b.Failed())
	}
	fmt.Printf("from the return of the switch to a served client: %s\n", spread(thaws))
	fmt.Printf("from the kill of PostgreSQL's supervisor to ready standbys: %s\n", spread(adoptions))
}

// replaceSupervisor runs a command that ends the supervisor of a service, and waits for the next one.
func replaceSupervisor(m *systemd.Machine, name, strike string) {
	m.T.Helper()
	show := "systemctl show --value --property MainPID edgeraft-service@" + name
	before := m.Says(show)
	m.Says(strike)
	m.Soon(fmt.Sprintf("test $(%s) != %s && systemctl is-active edgeraft-service@%s", show, before, name), "active")
}

// BenchmarkFast measures nginx with --fast and --data.
func BenchmarkFast(b *testing.B) {
	const address = "10.77.0.73"
	s := systemd.NewSite(b, systemd.Newest)
	nginx := withData(systemd.StockUnits[2], "/var/www/html")
	all := []systemd.Stock{nginx}
	s.AddStock(all, "--fast")
	defer s.ForbidOverlaps(nginx.Process)()
	one := s.Holder(nginx.Name)
	s.KeepsProcesses(one, all, func() {
		s.Net.Loss(20)
		time.Sleep(time.Minute)
		s.Net.Loss(0)
	})
	pauses := one.Says("journalctl --unit edgeraft-service@nginx | grep -c 'the service is paused'; true")
	fmt.Printf("a minute with 20 %% loss: %s pauses, and the same processes: %t\n", pauses, !b.Failed())
	for range 2 {
		for _, m := range s.Machines {
			s.KeepsProcesses(one, all, func() { m.Says("systemctl restart edgeraft") })
		}
	}
	fmt.Printf("two restarts of each agent: the same processes: %t\n", !b.Failed())

	var cuts []time.Duration
	for range *faultCount {
		m := s.Holder(nginx.Name)
		began := time.Now()
		s.CutPower(m)
		awaitPort(s, address)
		cuts = append(cuts, time.Since(began))
		time.Sleep(10 * time.Second) // a board takes longer to boot than a container
		s.PowerOn(m)
	}
	fmt.Printf("power cut to a served client: %s\n", spread(cuts))
}
