package cluster

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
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
	release = flag.String("release", "", "a revision of edgeraft to compare with too, such as "+lab.LastRelease)
	flush   = flag.Duration("flush", 0, "how long each flush takes, on an emulated disk; 0: the real disk")
	counts  = flag.String("clients", "1,16,64", "the numbers of clients, separated by commas")
	places  = flag.String("at", "all", "where the clients are: all, leader or followers, or several separated by commas")
	random  = flag.String("random", "", "rates a second of writes at random times, separated by commas")
)

// valueBytes is the size of each written value.
const valueBytes = 64

// numbers parses a list of positive numbers that are separated by commas.
func numbers(t *testing.T, list string) (all []int) {
	t.Helper()
	for field := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		n, err := strconv.Atoi(field)
		if err != nil || n <= 0 {
			t.Fatalf("invalid number %q in %q", field, list)
		}
		all = append(all, n)
	}
	return all
}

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

// startAll starts the systems to compare, each on a new network. nil stands for the loopback interface.
func startAll(t *testing.T, network func() *lab.Network) []*system {
	t.Helper()
	systems := []*system{startEdgeraft(t, network(), "")}
	if *release != "" {
		systems = append(systems, startEdgeraft(t, network(), *release))
	}
	for program := range strings.SplitSeq(*etcds, ",") {
		systems = append(systems, startEtcd(t, network(), program))
	}
	for _, s := range systems {
		settle(t, s)
	}
	return systems
}

func TestCluster(t *testing.T) {
	systems := startAll(t, func() *lab.Network { return nil })
	if !*measure {
		return
	}
	if *flush > 0 {
		fmt.Printf("a flush of %v takes %.1f ms with its write\n", *flush, milliseconds(realFlush(t)))
	}
	for place := range strings.SplitSeq(*places, ",") {
		for _, clients := range numbers(t, *counts) {
			compareRates(t, systems, clients, place)
		}
	}
	for _, perSecond := range numbers(t, *random) {
		compareLatencies(t, systems, perSecond)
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
func compareRates(t *testing.T, systems []*system, clients int, place string) {
	t.Helper()
	all := make([]struct{ rates, costs, ratios []float64 }, len(systems))
	for round := range *rounds {
		// The order changes, because a system may still write when the next one begins.
		for _, i := range rand.Perm(len(systems)) {
			r, cost := rate(t, systems[i], clients, place)
			all[i].rates = append(all[i].rates, r)
			all[i].costs = append(all[i].costs, cost)
		}
		for i := range all {
			all[i].ratios = append(all[i].ratios, all[0].rates[round]/all[i].rates[round])
		}
	}
	for i, x := range all {
		fmt.Printf("%2d clients at %s: %-11s %6.0f writes/s", clients, place, systems[i].name, median(x.rates))
		if *flush > 0 { // the limit is one write per client and flush
			fmt.Printf(", %2.0f %% of the limit", 100*median(x.rates)*flush.Seconds()/float64(clients))
		}
		fmt.Printf(", processor time of all three for a write %4.0f µs", median(x.costs))
		if i > 0 {
			fmt.Printf(", ratio %.2f", median(x.ratios))
		}
		fmt.Println()
	}
}

// compareLatencies prints how long a write takes if writes come at random times, and the median of the
// first system as a multiple of each other's. In a round all systems get their writes at the same times.
func compareLatencies(t *testing.T, systems []*system, perSecond int) {
	t.Helper()
	value := make([]byte, valueBytes)
	n := max(int(float64(perSecond)*lasts.Seconds()), 1)
	calls := make([][]agents.Call, len(systems))
	for round := range *rounds {
		for _, i := range rand.Perm(len(systems)) {
			at := systems[i].devicesAt(t, "all")
			calls[i] = append(calls[i], agents.OfferAtRandom(t, uint64(round), perSecond, n, func(ctx context.Context, k int) error {
				return systems[i].write(ctx, at[k%len(at)], fmt.Sprint("key-", k), value)
			})...)
		}
	}
	first, _ := agents.Median(calls[0])
	for i, s := range systems {
		took, failed := agents.Median(calls[i])
		if failed > 0 {
			t.Errorf("%s: %d writes have failed", s.name, failed)
		}
		fmt.Printf("%3d random writes/s: %-11s %5.1f ms median", perSecond, s.name, milliseconds(took))
		if i > 0 {
			fmt.Printf(", ratio %.2f", float64(first)/float64(took))
		}
		fmt.Println()
	}
}

func milliseconds(d time.Duration) float64 { return 1000 * d.Seconds() }

func median(all []float64) float64 {
	all = slices.Sorted(slices.Values(all))
	return all[len(all)/2]
}

// rate returns the acknowledged writes per second of a number of clients, and the processor time of
// all devices per write in microseconds.
func rate(t *testing.T, s *system, clients int, place string) (rate, cost float64) {
	t.Helper()
	value := make([]byte, valueBytes)
	at := s.devicesAt(t, place)
	began, before := time.Now(), s.used(t)
	n := float64(len(agents.Repeat(t, clients, *lasts, func(c int) error {
		return s.write(t.Context(), at[c%len(at)], fmt.Sprint("key-", c), value)
	})))
	return n / time.Since(began).Seconds(), float64((s.used(t) - before).Microseconds()) / n
}

// gap kills the leader. It returns the seconds until another device acknowledges the next write.
func gap(t *testing.T, s *system) float64 {
	t.Helper()
	leader := s.leader(t)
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
