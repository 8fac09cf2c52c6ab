package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func spread(times []time.Duration) string {
	if len(times) == 0 {
		return "none"
	}
	slices.Sort(times)
	return fmt.Sprintf("median %.1f s, worst %.1f s of %d", times[len(times)/2].Seconds(), times[len(times)-1].Seconds(), len(times))
}

// sumOver adds up a field of a file in /proc over the processes whose command line matches.
func (m *machine) sumOver(pattern, file, field string) (sum int) {
	m.t.Helper()
	out := m.says(fmt.Sprintf(`for p in $(pgrep --full '%s'); do cat /proc/$p/%s; done | awk '$1 == "%s:" { s += $2 } END { print s + 0 }'`, pattern, file, field))
	if _, err := fmt.Sscan(out, &sum); err != nil {
		m.t.Fatal(out)
	}
	return sum
}

// awaitPort asks often and briefly, so that the retries of TCP do not count.
func (s *site) awaitPort(address string) {
	s.t.Helper()
	s.awaitClient(stock{name: address, client: "curl -fsS --max-time 0.2 http://" + address})
}

// BenchmarkFigures measures stock nginx under a supervisor, with the default TTL.
func BenchmarkFigures(b *testing.B) {
	const address, idle = "10.77.0.73", time.Minute
	s := newSite(b, oldest)
	nginx := stockUnits[2]
	s.addStock([]stock{nginx}, "--check tcp://localhost:80")
	defer s.forbidOverlaps(nginx.process)()

	var own, moves, cuts []time.Duration
	for range *faultCount {
		m := s.holder(nginx.name)
		began := time.Now()
		m.says("systemctl restart nginx")
		own = append(own, time.Since(began))

		began = time.Now()
		m.says("edgeraft locks move nginx " + without(s.machines, m)[0].name() + " && while pgrep nginx >/dev/null; do sleep 0.02; done")
		s.awaitPort(address)
		moves = append(moves, time.Since(began))

		s.holder(nginx.name, without(s.machines, m)...)
		m = s.holder(nginx.name)
		began = time.Now()
		s.cutPower(m)
		s.awaitPort(address)
		cuts = append(cuts, time.Since(began))
		s.powerOn(m)
	}
	fmt.Printf("nginx's own stop and start: %s\nplanned move to a served client: %s\npower cut to a served client: %s\n", spread(own), spread(moves), spread(cuts))

	m := s.holder(nginx.name)
	time.Sleep(idle / 2) // the agent stores the addresses of its peers
	const all, supervision = "^[^ ]*edgeraft ", "^[^ ]*edgeraft service-"
	written := m.sumOver(all, "io", "write_bytes")
	time.Sleep(idle)
	fmt.Printf("written by agent, supervisor and guard in an idle minute: %d bytes\n", m.sumOver(all, "io", "write_bytes")-written)
	fmt.Printf("private memory of supervisor and guard: %d KiB\n", m.sumOver(supervision, "status", "RssAnon"))

	s.onAll("echo broken >>/etc/nginx/nginx.conf; pkill -KILL nginx; true")
	var samples, fine int
	for began := time.Now(); time.Since(began) < 90*time.Second; time.Sleep(250 * time.Millisecond) {
		for _, m := range s.machines {
			if status, err := m.status(); err == nil && time.Since(began) >= 30*time.Second {
				samples++
				if strings.Contains(status.Answer.Text, "fine") {
					fine++
				}
			}
		}
	}
	fmt.Printf("samples that say fine, 30 to 90 s after nginx broke on all devices: %d of %d\n", fine, samples)
}
