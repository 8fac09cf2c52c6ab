package queue

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
)

const neighbourPuts = 200 // of each kind

// neighbour is another program on the sensor's device.
type neighbour struct {
	keys, jobs []time.Duration
	err        error
	ended      atomic.Bool
}

func measureNeighbour(b *testing.B) {
	s := foundOnSlowCards(b, agents.New(b, nil, devices))
	printHead(fmt.Sprintf("another program's put, in flushes of %v: median, 95th percentile, longest", flushTime),
		"a key", "a job for another queue", "readings a second meanwhile")
	row := func(title string, r *readings, stream func(more func() bool)) {
		var n neighbour
		var speed rate
		before, _ := r.counts()
		go n.run(s)
		speed.add(0, func() { stream(func() bool { return !n.ended.Load() }) })
		must(b, n.err)
		after, _ := r.counts()
		speed.readings = after - before
		printRow(title, inFlushes(n.keys), inFlushes(n.jobs), speed.String())
	}
	row("without a stream", s.jobs, func(more func() bool) {
		for more() {
			time.Sleep(flushTime)
		}
	})
	row("beside `propose --lines`", s.commands, func(more func() bool) {
		finish := s.watchCommands()
		s.feed(s.proposeLines(), s.commands, more)
		finish()
	})
	row("beside `queue put --lines` and a batch worker", s.jobs, func(more func() bool) {
		finish := s.startBatchWorker(s.batchWorker())
		s.feed(s.putLines(), s.jobs, s.paced(more))
		finish()
	})
	s.checkLeader()
}

func (n *neighbour) run(s *sensor) {
	defer n.ended.Store(true)
	ctx := s.t.Context()
	for range neighbourPuts {
		n.time(&n.keys, func() error {
			_, err := s.Put(ctx, "neighbour", reading(0), client.PutOptions{})
			return err
		})
		n.time(&n.jobs, func() error {
			_, err := s.PutJob(ctx, "neighbour", reading(0), client.JobOptions{})
			return err
		})
	}
}

// time begins after a random pause. Otherwise each put would begin just as a flush has ended.
func (n *neighbour) time(into *[]time.Duration, put func() error) {
	if n.err != nil {
		return
	}
	time.Sleep(rand.N(2 * flushTime))
	began := time.Now()
	n.err = put()
	*into = append(*into, time.Since(began))
}

func inFlushes(took []time.Duration) string {
	slices.Sort(took)
	percentile := func(p int) float64 { return float64(took[(len(took)-1)*p/100]) / float64(flushTime) }
	return fmt.Sprintf("%.1f, %.1f, %.1f", percentile(50), percentile(95), percentile(100))
}
