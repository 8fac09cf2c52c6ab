package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	measure = flag.Bool("measure", false, "measure and print; otherwise it is only seen that all work")
	rounds  = flag.Int("rounds", 5, "how often each rate is measured")
	lasts   = flag.Duration("lasts", 5*time.Second, "for how long, each time")
	kills   = flag.Int("kills", 20, "how often each leader is killed; 0: never")
	etcds   = flag.String("etcd", "etcd", "the programs of etcd to compare with, separated by commas")
	release = flag.String("release", "", "a revision of edgeraft to compare with too, such as "+lab.ThirdRelease)
)

// settle waits until every device has written.
func settle(t *testing.T, s *system) {
	t.Helper()
	for i := range devices {
		lab.Eventually(t, fmt.Sprintf("%s writes on device %d", s.name, i), time.Minute, func() error {
			ctx, stop := context.WithTimeout(t.Context(), 2*time.Second)
			defer stop()
			return s.write(ctx, i, "settle", nil)
		})
	}
}

func TestCluster(t *testing.T) {
	systems := []*system{startEdgeraft(t, "")}
	if *release != "" {
		systems = append(systems, startEdgeraft(t, *release))
	}
	for program := range strings.SplitSeq(*etcds, ",") {
		systems = append(systems, startEtcd(t, program))
	}
	for _, s := range systems {
		settle(t, s)
	}
	if !*measure {
		return
	}
	for _, clients := range []int{1, 16, 64} {
		compareRates(t, systems, clients)
	}
	for _, s := range systems {
		if *kills == 0 {
			break
		}
		var gaps []float64
		for range *kills {
			gaps = append(gaps, gap(t, s))
		}
		fmt.Printf("a killed leader, %-11s: first write elsewhere after %.2f s median, %.2f s worst of %d\n", s.name, median(gaps), slices.Max(gaps), len(gaps))
	}
}

// compareRates prints the rate of each system, and how many times as fast the first one is. That ratio
// is the median of the rounds, because other load on the machine changes less within a round.
func compareRates(t *testing.T, systems []*system, clients int) {
	t.Helper()
	all := make([]struct{ rates, costs, ratios []float64 }, len(systems))
	for round := range *rounds {
		// The order changes, because a system may still write when the next one begins.
		for _, i := range rand.Perm(len(systems)) {
			r, cost := rate(t, systems[i], clients)
			all[i].rates = append(all[i].rates, r)
			all[i].costs = append(all[i].costs, cost)
		}
		for i := range all {
			all[i].ratios = append(all[i].ratios, all[0].rates[round]/all[i].rates[round])
		}
	}
	for i, x := range all {
		fmt.Printf("%2d clients: %-11s %6.0f writes/s, processor time of all three for a write %4.0f µs", clients, systems[i].name, median(x.rates), median(x.costs))
		if i > 0 {
			fmt.Printf(", ratio %.2f", median(x.ratios))
		}
		fmt.Println()
	}
}

func median(all []float64) float64 {
	all = slices.Sorted(slices.Values(all))
	return all[len(all)/2]
}

// rate returns the acknowledged writes per second of a number of clients, and the processor time of
// all devices per write in microseconds.
func rate(t *testing.T, s *system, clients int) (rate, cost float64) {
	t.Helper()
	value := make([]byte, 64)
	began, before := time.Now(), s.used(t)
	n := float64(len(agents.Repeat(t, clients, *lasts, func(c int) error {
		return s.write(t.Context(), c%devices, fmt.Sprint("key-", c), value)
	})))
	return n / time.Since(began).Seconds(), float64((s.used(t) - before).Microseconds()) / n
}

// gap kills the leader. It returns the seconds until another device acknowledges the next write.
func gap(t *testing.T, s *system) float64 {
	t.Helper()
	leader := 0
	lab.Eventually(t, s.name+" has a leader", time.Minute, func() error {
		for leader = range devices {
			if s.leads(t.Context(), leader) {
				return nil
			}
		}
		return errors.New("no device leads")
	})
	<-time.After(time.Second) // until earlier requests are answered
	s.running[leader].Kill()
	began := time.Now()
	for {
		// The timeout is short, because an etcd client is not notified of a lost write.
		ctx, stop := context.WithTimeout(t.Context(), 200*time.Millisecond)
		err := s.write(ctx, (leader+1)%devices, "after", nil)
		stop()
		if err == nil {
			break
		}
		if time.Since(began) > time.Minute {
			t.Fatalf("%s: %v", s.name, err)
		}
	}
	took := time.Since(began).Seconds()
	s.running[leader] = lab.Start(t, s.commands[leader])
	settle(t, s)
	return took
}
