package app

import (
	"context"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// tendPause is the least time between two looks at the queues. A job that ends within it needs no sign of life.
	tendPause = 10 * time.Millisecond
	// tendRetry is the pause after a proposal has failed, and while something due is for the leader to propose.
	tendRetry = time.Second
	// advanceLag leaves a job that is due to the take of an idle worker, which spares a write. It is in milliseconds.
	advanceLag = raft.Time(500)
)

// workers is the agent's own state for the workers of queues.
type workers struct {
	*queue.Witness
	called wakeup.Signal // by a worker that has a job

	used        chan struct{} // one slot, taken by a call on a queue
	firstTry    chan struct{} // closed once calls no longer wait for the newest rules
	endFirstTry func()
}

func newWorkers(queues *queue.App) *workers {
	w := &workers{Witness: queue.NewWitness(queues), called: wakeup.New(), used: make(chan struct{}, 1), firstTry: make(chan struct{})}
	w.endFirstTry = sync.OnceFunc(func() { close(w.firstTry) })
	return w
}

// hearHolder notes a call that names a lock. It must come before the call waits for anything.
func (s *Server) hearHolder(held lock.Held) {
	if s.Queues != nil && s.Locks.State().Holds(held.Name, held.Token) {
		s.hearWorker(held.Token, s.Store.Applied())
	}
}

func (s *Server) hearWorker(token, applied raft.Index) {
	if busy := s.workers.Hear(token, applied); busy {
		s.workers.called.Wake()
	}
}

// tendQueues proposes what no call does: the signs of life of this device's workers, and on the leader what has
// fallen due. It also follows the clocks of deadlines.
func (s *Server) tendQueues(ctx context.Context) {
	for s.Queues != nil && clock.Sleep(ctx, tendPause) {
		now := s.Node.ClusterTime()
		commands, nextReport, changed := s.workers.Reports(now)
		overdue, nextDue := s.Queues.Overdue(max(now, advanceLag) - advanceLag)
		if ago, heard := s.Node.LeaderContact(); heard && ago == 0 {
			commands = append(commands, overdue...)
		}
		s.followClocks(ctx)
		if err := s.proposeForQueues(ctx, commands); err != nil {
			clock.Sleep(ctx, tendRetry) // the findings on the quorum and the cards tell why
			continue
		}
		wait := maxCallTimeout
		if nextReport != 0 {
			wait = min(wait, untilClusterTime(nextReport, now))
		}
		if nextDue != 0 {
			wait = min(wait, max(untilClusterTime(nextDue+advanceLag, now), tendRetry))
		}
		select {
		case <-changed:
		case <-s.workers.called:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

func (s *Server) followClocks(ctx context.Context) {
	if s.Clocks == nil {
		return
	}
	for _, c := range s.Queues.Clocks() {
		s.Clocks.Follow(ctx, c)
	}
}

func (s *Server) proposeForQueues(ctx context.Context, commands []queue.Command) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for _, c := range commands {
		command, err := c.Encode()
		if err != nil {
			return err
		}
		if _, err := s.cluster.submitOwn(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
