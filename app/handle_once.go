package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// onceKey returns the key that exists while a cron job must not start again. The first line of its value has the device
// that started the job, and the Idempotency-Key of that call. The second line has the TTL of the key.
func onceKey(job string) string { return api.KeyJobRan + job }

// oncePause returns the time after a start in which a cron job is refused. A tenth of the interval is left out, because
// schedules and clocks are not exact: a daily job may start a second earlier than on the day before.
func oncePause(every raft.Time) raft.Time { return max(every-every/10, 1) }

// onceStart is the last start of a cron job, as this device knows it.
type onceStart struct {
	// call has the device and the Idempotency-Key of the call that started the job.
	call string
	// index is the index of the job's onceKey, or 0 if that key does not exist.
	index uint64
	// blocksNext means that the job must not start again yet.
	blocksNext bool
}

// lastStart returns the last start of a cron job. If the caller's interval is shorter than the interval of that start,
// the pause ends earlier.
func (s *Server) lastStart(job string, every raft.Time) onceStart {
	it, started := s.Store.Lookup(onceKey(job))
	if !started {
		return onceStart{}
	}
	call, ttlText, _ := strings.Cut(string(it.Value), "\n")
	// An earlier release has stored no TTL. The zero then leaves the deadline of the key in force.
	ttl, _ := strconv.ParseUint(ttlText, 10, 63)
	pause := min(oncePause(every), raft.Time(ttl))
	earlier := raft.Time(ttl) - pause
	// Neither clock ends the pause too early, so one of them is enough. Cluster time alone would be late after an
	// outage.
	overByCluster := s.Node.ClusterTime()+earlier > it.Deadline
	end, timed := s.jobs.end(onceStartKey{onceKey(job), uint64(it.Index)})
	overByOwnClock := timed && time.Until(end) < time.Duration(earlier)*time.Millisecond
	return onceStart{call: call, index: uint64(it.Index), blocksNext: !overByCluster && !overByOwnClock}
}

// refusal returns the error for a start that comes too early, or nil if the job may start.
func (j onceStart) refusal(job string) error {
	if !j.blocksNext {
		return nil
	}
	device, _, _ := strings.Cut(j.call, " ")
	return fail(http.StatusConflict, api.CodeRanLately, "%s: it ran already, on device %s", job, device)
}

// startOnce answers 200 if the job may start now. Every device then refuses the next start.
func (s *Server) startOnce(ctx context.Context, req *request) (any, error) {
	every := req.milliseconds("every", "")
	if err := errors.Join(req.invalid, lock.CheckName(req.name)); err != nil {
		return nil, err
	}
	call := string(s.Locks.Self()) + " " + req.key
	switch last := s.lastStart(req.name, every); {
	case req.key != "" && last.call == call: // an earlier try of this call was committed, and the cluster repeats its result
	case last.blocksNext:
		return nil, last.refusal(req.name) // this refusal writes no entry
	case last.index != 0:
		if err := s.forgetStart(ctx, *req, last); err != nil {
			return nil, err
		}
	}
	// The put succeeds only if the key is absent, so only one of the devices that race for the job starts it.
	absent := uint64(0)
	pause := oncePause(every)
	command, err := kv.PutTTL(onceKey(req.name), fmt.Appendf(nil, "%s\n%d", call, pause), kv.TTL(pause), &absent)
	if err != nil {
		return nil, err
	}
	_, result, err := s.cluster.commit(ctx, req, command)
	if err == nil && result.Outcome == kv.CompareFailed {
		err = fail(http.StatusConflict, api.CodeRanLately, "%s: it ran already", req.name)
	}
	return api.Lock{Name: req.name}, err
}

// forgetStart deletes the key of a start, unless a newer start has replaced the key. The deletion is a separate
// command, because each try under one Idempotency-Key must propose the same bytes.
func (s *Server) forgetStart(ctx context.Context, req request, last onceStart) error {
	command, err := kv.Delete(onceKey(req.name), &last.index)
	if err != nil {
		return err
	}
	req.key = ""
	req.since = 0
	_, _, err = s.cluster.commit(ctx, &req, command)
	return err
}
