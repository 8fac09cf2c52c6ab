package queue

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var monthReadings = flag.Int("month", 31*24*3600, "the number of readings of Month/backlog")

func BenchmarkMonth(b *testing.B) {
	b.Run("backlog", measureBacklog)
	b.Run("drain", measureDrain)
}

// measureBacklog compares the start of an agent whose outbox has a month of readings with that of an empty one.
func measureBacklog(b *testing.B) {
	c := agents.New(b, nil, devices)
	card := lab.NewCard(b, b.TempDir(), 2048)
	a := c.Agents[0]
	a.KeepDataIn(filepath.Join(card.Dir, "data"))
	c.Found()
	for _, other := range c.Agents[1:] {
		other.Process.Kill()
	}
	restart := func() {
		a.Process.Terminate(time.Minute)
		card.Remount()
		began := time.Now()
		a.Start()
		await(b, func() error { _, err := a.Status(b.Context()); return err })
		took := time.Since(began)
		time.Sleep(10 * time.Second)
		status, err := a.AskStatus()
		must(b, err)
		jobs := 0
		bytes := 0
		for _, q := range status.Outbox.Queues {
			jobs += q.Jobs
			bytes += q.Bytes
		}
		printRow(fmt.Sprint(jobs), mebibytes(int64(bytes)), fmt.Sprint(took.Milliseconds()), mebibytes(a.Process.PeakMemory()))
	}
	printHead("readings of 100 bytes in the outbox", "MiB on the card", "ms to the first answer, with an empty page cache", "most MiB resident in 10 s")
	restart()
	fillOutbox(b, a, *monthReadings, make([]byte, valueBytes))
	restart()
}

// fillOutbox puts each reading by itself, as a slow sensor does. Several clients make that quicker.
func fillOutbox(t testing.TB, a *agents.Agent, readings int, value []byte) {
	var clients sync.WaitGroup
	for first := range producers {
		clients.Go(func() {
			for n := first; n < readings; n += producers {
				if _, err := a.PutJobViaOutbox(t.Context(), queueName, value, client.JobOptions{}); err != nil {
					t.Errorf("reading %d: %v", n, err)
					return
				}
			}
		})
	}
	clients.Wait()
}

// measureDrain compares the forwarding of single readings with the batches of --lines, on slow cards.
func measureDrain(b *testing.B) {
	c := agents.New(b, nil, devices)
	var cards slowCards
	for _, a := range c.Agents {
		a.KeepDataIn(cards.add(b))
	}
	s := foundWithSensor(b, c)
	others := []*agents.Agent{s.leader, s.otherFollower()}
	for _, a := range others {
		a.Process.Pause()
	}
	value := strings.Repeat("x", valueBytes)
	fillOutbox(b, s.Agent, mostWaiting, []byte(value))
	cards.slowDown()
	for _, a := range others {
		a.Process.Resume()
	}
	left := mostWaiting
	awaitFewer := func(than int) {
		await(b, func() error {
			status, err := s.AskStatus()
			left = 0
			for _, q := range status.Outbox.Queues {
				left += q.Jobs
			}
			if left >= than {
				time.Sleep(flushTime) // More frequent calls would slow the agent down.
				return fmt.Errorf("%d jobs are left", left)
			}
			return err
		})
	}
	awaitFewer(mostWaiting) // The election is over.
	var drained, batched rate
	drained.add(left, func() { awaitFewer(1) })
	_, err := s.DropJobs(b.Context(), queueName, client.JobSelection{State: "waiting"})
	must(b, err)
	lines := s.putLines()
	producer := exec.CommandContext(b.Context(), lines.Args[0], lines.Args[1:]...)
	producer.Env = lines.Env
	producer.Stdin = strings.NewReader(strings.Repeat(value+"\n", mostWaiting))
	batched.add(mostWaiting, func() { must(b, producer.Run()) })
	printHead("readings of 100 bytes a second, with a flush of 20 ms", "from the outbox", "from `queue put --lines`")
	printRow("", drained.String(), batched.String())
}
