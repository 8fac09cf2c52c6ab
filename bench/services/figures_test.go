package services

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/systemd"
)

func spread(times []time.Duration) string {
	if len(times) == 0 {
		return "none"
	}
	slices.Sort(times)
	return fmt.Sprintf("median %.1f s, worst %.1f s of %d", times[len(times)/2].Seconds(), times[len(times)-1].Seconds(), len(times))
}

// sumOver adds up a field of a file in /proc over the processes whose command line matches.
func sumOver(m *systemd.Machine, pattern, file, field string) (sum int) {
	m.T.Helper()
	out := m.Says(fmt.Sprintf(`for p in $(pgrep --full '%s'); do cat /proc/$p/%s; done | awk '$1 == "%s:" { s += $2 } END { print s + 0 }'`, pattern, file, field))
	if _, err := fmt.Sscan(out, &sum); err != nil {
		m.T.Fatal(out)
	}
	return sum
}

// awaitPort asks often and briefly, so that the retries of TCP do not count.
func awaitPort(s *systemd.Site, address string) {
	s.T.Helper()
	s.AwaitClient(systemd.Stock{Name: address, Client: "curl -fsS --max-time 0.2 http://" + address})
}

// BenchmarkFigures measures stock nginx under a supervisor, with the default TTL.
func BenchmarkFigures(b *testing.B) {
	const address, idle = "10.77.0.73", time.Minute
	s := systemd.NewSite(b, systemd.Oldest)
	nginx := systemd.StockUnits[2]
	s.AddStock([]systemd.Stock{nginx}, "--check tcp://localhost:80")
	defer s.ForbidOverlaps(nginx.Process)()

	var own, moves, cuts []time.Duration
	for range *faultCount {
		m := s.Holder(nginx.Name)
		began := time.Now()
		m.Says("systemctl restart nginx")
		own = append(own, time.Since(began))

		began = time.Now()
		m.Says("edgeraft locks move nginx " + systemd.Without(s.Machines, m)[0].Name() + " && while pgrep nginx >/dev/null; do sleep 0.02; done")
		awaitPort(s, address)
		moves = append(moves, time.Since(began))

		s.Holder(nginx.Name, systemd.Without(s.Machines, m)...)
		m = s.Holder(nginx.Name)
		began = time.Now()
		s.CutPower(m)
		awaitPort(s, address)
		cuts = append(cuts, time.Since(began))
		s.PowerOn(m)
	}
	fmt.Printf("nginx's own stop and start: %s\nplanned move to a served client: %s\npower cut to a served client: %s\n", spread(own), spread(moves), spread(cuts))

	m := s.Holder(nginx.Name)
	time.Sleep(idle / 2) // the agent stores the addresses of its peers
	const all, supervision = "^[^ ]*edgeraft ", "^[^ ]*edgeraft service-"
	written := sumOver(m, all, "io", "write_bytes")
	time.Sleep(idle)
	fmt.Printf("written by agent, supervisor and guard in an idle minute: %d bytes\n", sumOver(m, all, "io", "write_bytes")-written)
	fmt.Printf("private memory of supervisor and guard: %d KiB\n", sumOver(m, supervision, "status", "RssAnon"))

	s.OnAll("echo broken >>/etc/nginx/nginx.conf; pkill -KILL nginx; true")
	var samples, fine int
	for began := time.Now(); time.Since(began) < 90*time.Second; time.Sleep(250 * time.Millisecond) {
		for _, m := range s.Machines {
			if status, err := m.Status(); err == nil && time.Since(began) >= 30*time.Second {
				samples++
				if strings.Contains(status.Answer.Text, "fine") {
					fine++
				}
			}
		}
	}
	fmt.Printf("samples that say fine, 30 to 90 s after nginx broke on all devices: %d of %d\n", fine, samples)
}
