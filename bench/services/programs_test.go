package services

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
	"github.com/edgeraft/edgeraft/internal/failover"
)

// programs is where bench/programs.sh installs Home Assistant and Zigbee2MQTT.
const programs = "/opt/edgeraft-tests/programs"

// programSite is a site with these programs and the user pi. Its data lies on cards that lose unflushed writes.
type programSite struct {
	*systemd.Site
	cards map[*systemd.Machine]*lab.Card
}

func newProgramSite(b *testing.B) *programSite {
	if _, err := os.Stat(programs); err != nil {
		b.Fatalf("%v; run bench/programs.sh", err)
	}
	s := &programSite{cards: map[*systemd.Machine]*lab.Card{}}
	s.Site = systemd.NewCustomSite(b, systemd.Newest, "", func(m *systemd.Machine) {
		card := lab.NewCard(b, b.TempDir(), 2048)
		s.cards[m] = card
		m.Command.Args = append(m.Command.Args, "--bind-ro="+programs)
		for _, dir := range []string{"/home", "/srv", "/opt/zigbee2mqtt", "/var/lib/edgeraft", failover.DataDir} {
			if err := os.MkdirAll(card.Dir+dir, 0o755); err != nil {
				b.Fatal(err)
			}
			m.Command.Args = append(m.Command.Args, "--bind="+card.Dir+dir+":"+dir)
		}
	})
	s.OnAll(`test -z "$(ip route show default; ip -6 route show default)"`)
	for _, m := range s.Machines {
		m.Says(fmt.Sprintf("useradd -m -u %d pi", 2000+m.Number))
		m.Write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
	}
	return s
}

func (s *programSite) cutPower(m *systemd.Machine) {
	s.Site.CutPower(m)
	s.cards[m].CutPower()
}

// awaitFine waits until no person is needed.
func (s *programSite) awaitFine() {
	s.T.Helper()
	s.Machines[0].Soon("edgeraft status", "Everything is fine.")
}

// mishap takes a service from its holder. strike returns when the program has ended there.
type mishap struct {
	name    string
	planned bool
	strike  func()
	repair  func()
}

// tour returns a power cut, a move, and the move back, for a service that runs on the first device.
func (s *programSite) tour(name string) []mishap {
	first := s.Machines[0]
	move := func(to *systemd.Machine) { first.Says("edgeraft service move " + name + " " + to.Name()) }
	return []mishap{
		{"power cut", false, func() { s.cutPower(first) }, func() { s.PowerOn(first) }},
		{"move", true, func() { move(systemd.Without(s.Machines[1:], s.Holder(name))[0]) }, func() {}},
		{"move back", true, func() { move(first) }, func() {}},
	}
}

// stopwatch collects times by name.
type stopwatch struct {
	names []string
	times map[string][]time.Duration
}

func (w *stopwatch) add(name string, took time.Duration) {
	if w.times == nil {
		w.times = map[string][]time.Duration{}
	}
	if w.times[name] == nil {
		w.names = append(w.names, name)
	}
	w.times[name] = append(w.times[name], took)
}

func (w *stopwatch) measure(name string, do func()) {
	began := time.Now()
	do()
	w.add(name, time.Since(began))
}

func (w *stopwatch) print() {
	for _, name := range w.names {
		fmt.Printf("%-60s %s\n", name, spread(w.times[name]))
	}
}
