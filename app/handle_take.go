package app

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// turnTime is how long a worker leaves a job to each idle worker that is ahead of it, up to maxTurns of them.
	// It covers a commit on a usual card. On a slower one, a second worker proposes in vain.
	turnTime = 250 * time.Millisecond
	maxTurns = 4
	// clockSlack is added to the pause of a job, in milliseconds. This device only estimates the leader's clock,
	// and a take before the end of the pause would be a write in vain.
	clockSlack = raft.Time(50)
)

// wait reads how long a worker's call may wait for news.
func (req *request) wait() time.Duration {
	wait := time.Duration(req.milliseconds("wait", "0s")) * time.Millisecond
	if wait > maxCallTimeout {
		req.refuseValue(badRequest("wait=%v: give at most %v, and then ask again", wait, maxCallTimeout))
	}
	return wait
}

// takeJob answers with the job of the caller's lock, and waits for one if the lock has none.
func (s *Server) takeJob(ctx context.Context, req *request) (any, error) {
	wait := req.wait()
	held, err := s.storedLock(ctx, req, req.query["lock"])
	if err != nil {
		return nil, err
	}
	s.workers.Asks(req.name, held.Token)
	s.hearHolder(held)
	// An old state could show a job that is done.
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	s.wantWorkerLevel(ctx)
	ctx, cancel := context.WithTimeout(req.r.Context(), wait+req.timeout)
	defer cancel()
	return s.awaitJob(ctx, req, held, time.Now().Add(wait))
}

func (s *Server) awaitJob(ctx context.Context, req *request, held lock.Held, until time.Time) (any, error) {
	var readySince time.Time
	mayEnlist := time.Until(until) > 0 // once in a call, because a full list drops workers
	for {
		now := max(s.Node.ClusterTime(), clockSlack) - clockSlack
		p, take := s.workers.Prospect(req.name, held, now)
		if !s.Locks.State().Holds(held.Name, held.Token) {
			return api.Taken{}, lockLost(lock.Held{Name: req.query["lock"], Token: held.Token})
		}
		if p.Job != nil {
			inTime, err := s.expireIfLate(ctx, req, *p.Job)
			if err != nil {
				return api.Taken{}, err
			}
			if !inTime {
				continue
			}
			s.workers.Sends(*p.Job)
			return s.taken(*p.Job), nil
		}
		if p.Ready == 0 {
			readySince = time.Time{}
		} else if readySince.IsZero() {
			readySince = time.Now()
		}
		wait := min(untilTurn(p, now, time.Since(readySince)), time.Until(until))
		var err error
		switch {
		case p.Unlisted && mayEnlist:
			mayEnlist = false
			_, err = s.changeQueue(ctx, req, take)
		case wait > 0:
			err = s.awaitChange(ctx, p.Changed, wait)
		case p.Ready == 0:
			return api.Taken{}, nil
		default:
			_, err = s.changeQueue(ctx, req, take)
		}
		if err != nil {
			return api.Taken{}, err
		}
	}
}

func (s *Server) taken(j queue.Job) lazy {
	return func() (any, error) {
		job := s.describeJob(j)
		job.Receipt = uint64(j.Receipt)
		return api.Taken{Job: &job}, nil
	}
}

// untilTurn returns how long a worker waits before it proposes a take, or looks again.
func untilTurn(p queue.Prospect, now raft.Time, readyFor time.Duration) time.Duration {
	switch {
	case p.Ready > p.Ahead:
		return 0
	case p.Ready > 0:
		return time.Duration(min(p.Ahead, maxTurns))*turnTime - readyFor
	case p.NextDue != 0:
		return untilClusterTime(p.NextDue, now)
	}
	return maxCallTimeout
}

// untilClusterTime has a lower bound, which spares the processor while cluster time stands still.
func untilClusterTime(at, now raft.Time) time.Duration {
	return time.Duration(max(at, now+clockSlack)-now) * time.Millisecond
}

// awaitChange returns nil after a change, or after the time.
func (s *Server) awaitChange(ctx context.Context, changed <-chan struct{}, atMost time.Duration) error {
	select {
	case <-changed:
	case <-time.After(atMost):
	case <-ctx.Done():
	case <-s.stopping.Done():
		return raft.ErrStopped
	}
	return readFailure(ctx.Err())
}
