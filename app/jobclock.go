package app

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// Cluster time stands still without a quorum, but cron does not. By cluster time alone, an outage would skip the next
// run of a cron job. So each device also times the keys of cron jobs on its monotonic clock. After an outage it
// shortens their TTLs, because a restart would lose that knowledge.
const (
	oncePoll = time.Second
	// A key is shortened when it is late by more than 1/lateShare of its remaining time, and by more than two polls.
	lateShare = 50
)

// jobClock is the timer of cron jobs, and has nothing to do with queues. It knows when the key of each last start
// expires by this device's clock. That time is never too early, because cluster time never runs ahead. At most
// kv.MaxListItems keys are timed, and further keys expire by cluster time alone.
type jobClock struct {
	mu   sync.Mutex
	ends map[onceStartKey]time.Time
}

// onceStartKey names one start of a cron job by its key, and by the index at which that key was put.
type onceStartKey struct {
	key   string
	index uint64
}

func startKeyOf(it kv.Item) onceStartKey { return onceStartKey{it.Key, uint64(it.Index)} }

// note records when the present keys expire, and forgets all other keys. It returns the keys that cluster time would
// end too late.
func (j *jobClock) note(items []kv.Item, left func(kv.Item) time.Duration, now time.Time) (late []kv.Item) {
	j.mu.Lock()
	defer j.mu.Unlock()
	ends := make(map[onceStartKey]time.Time, len(items))
	for _, it := range items {
		if it.Deadline == 0 {
			continue
		}
		end := now.Add(left(it))
		if known, ok := j.ends[startKeyOf(it)]; ok && known.Before(end) {
			if end.Sub(known) > max(left(it)/lateShare, 2*oncePoll) {
				late = append(late, it)
			}
			// The earliest estimate is kept, because each outage makes the later estimates too late.
			end = known
		}
		ends[startKeyOf(it)] = end
	}
	j.ends = ends
	return late
}

func (j *jobClock) end(key onceStartKey) (end time.Time, known bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	end, known = j.ends[key]
	return end, known
}

// timeJobs runs the jobClock until ctx ends.
func (s *Server) timeJobs(ctx context.Context) {
	left := func(it kv.Item) time.Duration {
		return time.Duration(expiresIn(it, s.Node.ClusterTime())) * time.Millisecond
	}
	for clock.Sleep(ctx, oncePoll) {
		items := s.Store.List(kv.ListQuery{Prefix: api.KeyJobRan}).Items
		for _, it := range s.jobs.note(items, left, time.Now()) {
			if s.shortenStart(ctx, it) != nil {
				break // the next poll tries again
			}
		}
	}
}

// shortenStart makes the key of a start expire when this device's clock says, unless the key has changed meanwhile.
func (s *Server) shortenStart(ctx context.Context, it kv.Item) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	// The remaining time is computed only once there is a quorum. A command that waited for the quorum would add the
	// rest of the outage to the TTL.
	if err := s.Node.Barrier(ctx); err != nil {
		return fmt.Errorf("wait for a quorum: %w", err)
	}
	index := uint64(it.Index)
	if now, _ := s.Store.Lookup(it.Key); now.Index != it.Index {
		return nil
	}
	end, _ := s.jobs.end(startKeyOf(it))
	command, err := kv.Delete(it.Key, &index)
	if left := time.Until(end).Milliseconds(); left > 0 {
		command, err = kv.PutTTL(it.Key, it.Value, kv.TTL(left), &index)
	}
	if err != nil {
		return fmt.Errorf("encode the change of %s: %w", it.Key, err)
	}
	_, err = s.cluster.submitOwn(ctx, command)
	return err
}
