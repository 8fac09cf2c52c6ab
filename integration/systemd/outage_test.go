package systemd

import (
	"fmt"
	"testing"
	"time"
)

// withData returns a program with further options, for which `service add` has no note.
func withData(p stock, folder string) stock {
	p.options += " --data " + folder
	p.note = "runs here"
	return p
}

// BenchmarkOutages takes the switch away for a minute, and counts the restarts of services with --freeze.
func BenchmarkOutages(b *testing.B) {
	s := newSite(b, newest)
	s.installDog()
	all := []stock{
		stockDog, withData(stockUnits[0], "/var/lib/mosquitto"), withData(stockUnits[3], "/var/lib/postgresql"),
		withData(stockProject, "/var/lib/docker/volumes/shop_orders/_data"),
	}
	s.addStock(all, "--freeze")
	defer s.forbidOverlaps(processNames(all)...)()
	one := s.machines[0]
	var thaws, adoptions []time.Duration
	for i := 1; i <= *faultCount && !b.Failed(); i++ {
		s.keepsProcesses(one, all, func() {
			s.unplugAll(true)
			time.Sleep(time.Minute)
			s.unplugAll(false)
			began := time.Now()
			s.awaitPort("10.77.0.75:8080")
			thaws = append(thaws, time.Since(began))
		})
		s.keepsProcesses(one, all, func() {
			began := time.Now()
			one.replaceSupervisor("postgresql", signalMain+"KILL edgeraft-service@postgresql")
			s.holder("postgresql")
			adoptions = append(adoptions, time.Since(began))
		})
		fmt.Printf("outage %d\tand a killed supervisor\tthe same processes: %t\n", i, !b.Failed())
	}
	fmt.Printf("from the return of the switch to a served client: %s\n", spread(thaws))
	fmt.Printf("from the kill of PostgreSQL's supervisor to ready standbys: %s\n", spread(adoptions))
}

// replaceSupervisor runs a command that ends the supervisor of a service, and waits for the next one.
func (m *machine) replaceSupervisor(name, strike string) {
	m.t.Helper()
	show := "systemctl show --value --property MainPID edgeraft-service@" + name
	before := m.says(show)
	m.says(strike)
	m.soon(fmt.Sprintf("test $(%s) != %s && systemctl is-active edgeraft-service@%s", show, before, name), "active")
}

// BenchmarkFast measures nginx with --fast and --data.
func BenchmarkFast(b *testing.B) {
	const address = "10.77.0.73"
	s := newSite(b, newest)
	nginx := withData(stockUnits[2], "/var/www/html")
	all := []stock{nginx}
	s.addStock(all, "--fast")
	defer s.forbidOverlaps(nginx.process)()
	one := s.holder(nginx.name)
	s.keepsProcesses(one, all, func() {
		s.net.Loss(20)
		time.Sleep(time.Minute)
		s.net.Loss(0)
	})
	pauses := one.says("journalctl --unit edgeraft-service@nginx | grep -c 'the service is paused'; true")
	fmt.Printf("a minute with 20 %% loss: %s pauses, and the same processes: %t\n", pauses, !b.Failed())
	for range 2 {
		for _, m := range s.machines {
			s.keepsProcesses(one, all, func() { m.says("systemctl restart edgeraft") })
		}
	}
	fmt.Printf("two restarts of each agent: the same processes: %t\n", !b.Failed())

	var cuts []time.Duration
	for range *faultCount {
		m := s.holder(nginx.name)
		began := time.Now()
		s.cutPower(m)
		s.awaitPort(address)
		cuts = append(cuts, time.Since(began))
		time.Sleep(10 * time.Second) // a board takes longer to boot than a container
		s.powerOn(m)
	}
	fmt.Printf("power cut to a served client: %s\n", spread(cuts))
}
