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

// Cluster time stands still without a quorum, but cron does not. By cluster time alone, an outage would skip
// the next run of a job. So each device also times the keys of the jobs on its monotonic clock, and shortens
// them after an outage, before a restart can make it forget.
const (
	jobPoll = time.Second
	// A key is shortened when it is late by this part of its remaining time, and by more than two polls.
	lateShare = 50
)

// jobClock knows when the key of each job's last start expires by this device's clock. That is never too early,
// because cluster time never runs ahead. It has at most kv.MaxListItems keys; further ones go by cluster time.
type jobClock struct {
	mu   sync.Mutex
	ends map[jobKey]time.Time
}

type jobKey struct {
	key   string
	index uint64
}

func keyOfJob(it kv.Item) jobKey { return jobKey{it.Key, uint64(it.Index)} }

// note takes the present keys with their remaining time, and returns those that are late.
func (j *jobClock) note(items []kv.Item, left func(kv.Item) time.Duration, now time.Time) (late []kv.Item) {
	j.mu.Lock()
	defer j.mu.Unlock()
	ends := make(map[jobKey]time.Time, len(items))
	for _, it := range items {
		if it.Deadline == 0 {
			continue
		}
		end := now.Add(left(it))
		if known, ok := j.ends[keyOfJob(it)]; ok && known.Before(end) {
			if end.Sub(known) > max(left(it)/lateShare, 2*jobPoll) {
				late = append(late, it)
			}
			end = known
		}
		ends[keyOfJob(it)] = end
	}
	j.ends = ends
	return late
}

func (j *jobClock) end(key jobKey) (end time.Time, known bool) {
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
	for clock.Sleep(ctx, jobPoll) {
		items := s.Store.List(kv.ListQuery{Prefix: api.KeyJobRan}).Items
		for _, it := range s.jobs.note(items, left, time.Now()) {
			if s.shortenStart(ctx, it) != nil {
				break // the next poll tries again
			}
		}
	}
}

// shortenStart makes the key of a start expire as this device's clock says, unless it has changed meanwhile.
func (s *Server) shortenStart(ctx context.Context, it kv.Item) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	// A command that waited for the quorum would add the rest of the outage.
	if err := s.Node.Barrier(ctx); err != nil {
		return fmt.Errorf("wait for a quorum: %w", err)
	}
	index := uint64(it.Index)
	if now, _ := s.Store.Lookup(it.Key); now.Index != it.Index {
		return nil
	}
	end, _ := s.jobs.end(keyOfJob(it))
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
