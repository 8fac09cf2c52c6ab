package figures

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var busyPrograms = flag.Int("busy", 0, "endless loops that share each device's processor time in BenchmarkTwelve")

const (
	twelve      = 12
	twelveShare = 10 // percent of a core
	twelveCuts  = 3
	twelveLimit = 70 * time.Second
	// twelvePoll is long because a device pays for each status out of its share.
	twelvePoll = 250 * time.Millisecond
)

// BenchmarkTwelve measures how long twelve slow devices take to form a cluster, and to return after all
// were killed at once. The cluster is founded by init, or with bootstrap_expect.
func BenchmarkTwelve(b *testing.B) {
	for _, expect := range []int{0, 7, twelve} {
		b.Run(fmt.Sprintf("bootstrap_expect=%d", expect), func(b *testing.B) {
			c := slowDevices(b, expect)
			b.ReportMetric(startAll(b, c).Seconds(), "s-to-form")
			var returns []time.Duration
			for range twelveCuts {
				for _, a := range c.Agents {
					a.Process.Pause() // so that none outlives another
				}
				for _, a := range c.Agents {
					a.Process.Kill()
				}
				returns = append(returns, startAll(b, c))
			}
			b.ReportMetric(slices.Max(returns).Seconds(), "s-to-return-max")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func slowDevices(b *testing.B, expect int) *agents.Cluster {
	c := agents.New(b, lab.New(b, twelve), twelve)
	c.Init()
	if expect > 0 { // only the invitation stays
		c.Agents[0].KeepDataIn(filepath.Join(b.TempDir(), "data"))
	}
	for _, a := range c.Agents {
		a.Command.Env = append(a.Command.Env, fmt.Sprintf("EDGERAFT_BOOTSTRAP_EXPECT=%d", expect))
		group := lab.NewMemory(b)
		group.LimitProcessor(twelveShare)
		a.Command.Memory = group
		for range *busyPrograms {
			lab.Start(b, lab.Command{Name: "a busy program", Args: []string{"sh", "-c", "while :; do :; done"}, Memory: group})
		}
	}
	return c
}

// startAll starts the agents, and returns the time until each has had a leader and known all members.
func startAll(b *testing.B, c *agents.Cluster) time.Duration {
	began := time.Now()
	for _, a := range c.Agents {
		a.Start()
	}
	poll := time.NewTicker(twelvePoll)
	defer poll.Stop()
	for _, a := range c.Agents {
		for err := isSettled(a); err != nil; err = isSettled(a) {
			if time.Since(began) > twelveLimit {
				b.Fatalf("%s after %v: %v", a, twelveLimit, err)
			}
			<-poll.C
		}
	}
	return time.Since(began)
}

func isSettled(a *agents.Agent) error {
	s, err := a.AskStatus()
	if err != nil {
		return err
	}
	if s.Cluster.Leader == "" || len(s.Members) != twelve {
		return fmt.Errorf("%d members: %s %s", len(s.Members), s.Answer.Text, s.Answer.Detail)
	}
	return nil
}
