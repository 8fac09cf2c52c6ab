package agent

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

var (
	foundings = flag.Int("foundings", 2, "how many foundings to run")
	quietOnly = flag.Bool("undisturbed", false, "only foundings that nothing disturbs, to see how long they take")
	firstRun  = flag.Uint64("founding", 1, "the seed of the first")
)

// story describes one founding. The seed determines everything except the timing of the processes.
type story struct {
	rng     *rand.Rand
	expect  int
	devices int // few enough that any two groups of expect devices overlap
	loss    int // in percent
	quiet   bool
}

func newStory(seed uint64) *story {
	s := &story{rng: rand.New(rand.NewPCG(seed, 0))}
	s.expect = []int{3, 5, 9}[seed%3]
	s.devices, s.loss = s.expect, s.rng.IntN(41)
	if s.expect < 9 {
		s.devices += s.rng.IntN(2)
	}
	if s.quiet = (seed/3)%3 == 0 && *foundings > 2 || *quietOnly; s.quiet {
		s.devices, s.loss = s.expect, 0
	}
	return s
}

// TestFounding starts blank devices from the same image in random order, with packet loss,
// partitions and crashes. Exactly one cluster must be founded.
//
//	go test ./integration/agent -run 'Founding$' -v -timeout 0 -foundings 200
//	go test ./integration/agent -run 'Founding$' -v -timeout 0 -foundings 60 -undisturbed
func TestFounding(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 9)
	took := map[int][]time.Duration{}
	for i := range *foundings {
		seed := *firstRun + uint64(i)
		s := newStory(seed)
		ok := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := found(t, net, s)
			if s.quiet {
				took[s.expect] = append(took[s.expect], d)
			}
			t.Logf("%d devices, %d expected, %d %% loss, quiet %v: one cluster %v after the last start",
				s.devices, s.expect, s.loss, s.quiet, d.Round(10*time.Millisecond))
		})
		if !ok {
			t.Fatalf("seed %d; again with -foundings 1 -founding %d", seed, seed)
		}
	}
	for expect, all := range took {
		slices.Sort(all)
		t.Logf("%d devices, nothing disturbed, %d times: from the last start to one cluster with a leader that all know: median %v, worst %v",
			expect, len(all), all[len(all)/2].Round(10*time.Millisecond), all[len(all)-1].Round(10*time.Millisecond))
	}
}

// found runs a story. It returns the time from the last start until all devices belong to one
// cluster.
func found(t *testing.T, net *lab.Network, s *story) time.Duration {
	key := seal.NewKey()
	var agents []*harness.Agent
	for i := range s.devices {
		a := harness.NewAgent(t, net, i+1, fmt.Sprintf("EDGERAFT_BOOTSTRAP_EXPECT=%d", s.expect))
		if err := seal.WriteKeyFile(filepath.Join(a.Dir, "cluster.key"), key, false); err != nil {
			t.Fatal(err)
		}
		agents = append(agents, a)
	}
	defer func() {
		net.Heal()
		net.Loss(0)
		for _, a := range agents {
			if a.Proc != nil {
				a.Proc.Kill()
			}
		}
	}()
	net.Loss(s.loss)
	var last time.Time
	for k, i := range s.rng.Perm(len(agents)) {
		if k > 0 {
			s.wait(1500)
		}
		last = time.Now()
		agents[i].Start()
	}
	if !s.quiet {
		s.disturb(net, agents)
	}
	lab.Eventually(t, "one cluster", 3*time.Minute*harness.Slowness, func() error { return oneCluster(agents) })
	return time.Since(last)
}

// wait waits for a random time of less than most milliseconds.
func (s *story) wait(most int) { <-time.After(time.Duration(s.rng.IntN(most)) * time.Millisecond) }

// disturb partitions the network for a while, or crashes some devices, while they found their
// cluster.
func (s *story) disturb(net *lab.Network, agents []*harness.Agent) {
	for range 1 + s.rng.IntN(3) {
		s.wait(2000)
		switch s.rng.IntN(3) {
		case 0:
			var group []int
			for i := range agents {
				if s.rng.IntN(2) == 0 {
					group = append(group, i+1)
				}
			}
			net.Partition(group)
			s.wait(4000)
			net.Heal()
		default:
			for _, a := range agents {
				if s.rng.IntN(3) == 0 {
					a.Proc.Kill()
				}
			}
			s.wait(1500)
			for _, a := range agents {
				if !a.Proc.Running() {
					a.Start()
				}
			}
		}
	}
}

// The status tells what a founding waits for, and how to end the wait. The command init refuses to
// found another cluster meanwhile.
func TestFoundingSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	key := seal.NewKey()
	var agents []*harness.Agent
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_BOOTSTRAP_EXPECT=3", "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
		if err := seal.WriteKeyFile(filepath.Join(a.Dir, "cluster.key"), key, false); err != nil {
			t.Fatal(err)
		}
		agents = append(agents, a)
	}
	agents[2].Start()
	agents[0].Start()
	for _, a := range []*harness.Agent{agents[0], agents[2]} {
		lab.Eventually(t, a.Name()+" says that one device is missing", 30*time.Second*harness.Slowness, func() error {
			st, err := a.Status()
			if err != nil {
				return err
			}
			if st.Founding == nil || len(st.Founding.Heard) != 2 || len(st.Findings) == 0 || !strings.Contains(st.Findings[0].Text, "2 of 3 devices are there") {
				return fmt.Errorf("founding %+v, findings %+v", st.Founding, st.Findings)
			}
			return nil
		})
	}
	if out, err := agents[0].CLI("", "init"); err == nil || !strings.Contains(err.Error(), "together with others") || !strings.Contains(err.Error(), "remove bootstrap_expect") {
		t.Errorf("init says %q, %v", out, err)
	}
	if out, err := agents[1].CLI("", "init"); err == nil || !strings.Contains(err.Error(), "together with others") {
		t.Errorf("init without an agent says %q, %v", out, err)
	}
	agents[1].Start()
	lab.Eventually(t, "one cluster", time.Minute*harness.Slowness, func() error { return oneCluster(agents) })

	// A new device from the same image joins at once.
	agents[1].Proc.Kill()
	if err := os.RemoveAll(filepath.Join(agents[1].Dir, "data")); err != nil {
		t.Fatal(err)
	}
	agents[1].Start()
	lab.Eventually(t, "one cluster, with the device that was flashed again", time.Minute*harness.Slowness, func() error { return oneCluster(agents) })
}
