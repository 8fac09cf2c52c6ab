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
	// key has the Index 0 if the job's onceKey does not exist.
	key onceStartKey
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
	// One clock is enough to end the pause. Cluster time alone would be late after an outage.
	overByCluster := s.Node.ClusterTime()+earlier > it.Deadline
	left, timed := s.jobs.left(startKeyOf(it))
	overByOwnClock := timed && left < time.Duration(earlier)*time.Millisecond
	return onceStart{call: call, key: startKeyOf(it), blocksNext: !overByCluster && !overByOwnClock}
}

// onceSkip has the facts about a call that comes too early.
type onceSkip struct {
	ranHere     bool
	askedBefore bool
	witnessed   bool // as in jobClock.witnessed
}

// explain returns the cause of a skip, and its description. device has started the last run.
func (k onceSkip) explain(device string) (cause, text string) {
	const doubt = "; this agent did not see that run, so it may be longer ago than this device's clock shows"
	switch {
	case k.ranHere && k.witnessed:
		return api.CauseRanHere, "it ran already, on this device"
	case k.ranHere:
		return api.CauseRanHere, "it ran already, on this device" + doubt
	case !k.witnessed:
		return api.CauseTimeUnknown, "it ran already, on device " + device + doubt
	case k.askedBefore:
		return api.CauseAskedBefore, "it ran already, on device " + device + ", and this device has asked since then"
	}
	return api.CauseRanElsewhere, "it ran already, on device " + device
}

// refuseStart returns the error for a call that comes too early after the last start.
func (s *Server) refuseStart(req *request, last onceStart) error {
	if last.key.Index == 0 { // the call has lost a race, and a very short pause is over already
		return fail(http.StatusConflict, api.CodeRanLately, "%s: it ran already", req.name)
	}
	s.noteJobs() // the power may fail before the next poll
	device, _, _ := strings.Cut(last.call, " ")
	skip := onceSkip{
		ranHere:     device == string(s.Locks.Self()),
		askedBefore: s.jobs.refuse(last.key, req.key),
		witnessed:   s.jobs.witnessed(last.key),
	}
	cause, text := skip.explain(device)
	refusal := fail(http.StatusConflict, api.CodeRanLately, "%s: %s", req.name, text)
	refusal.Cause = cause
	return refusal
}

// startOnce answers 200 if the job may start now. Every device then refuses the next start.
func (s *Server) startOnce(ctx context.Context, req *request) (any, error) {
	every := req.milliseconds("every", "")
	if err := errors.Join(req.invalid, lock.CheckName(req.name)); err != nil {
		return nil, err
	}
	if err := s.awaitStarts(ctx); err != nil {
		return nil, err
	}
	call := string(s.Locks.Self()) + " " + req.key
	switch last := s.lastStart(req.name, every); {
	case req.key != "" && last.call == call: // an earlier try of this call was committed, and the cluster repeats its result
	case last.blocksNext:
		return nil, s.refuseStart(req, last) // this refusal writes no entry
	case last.key.Index != 0:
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
	switch {
	case err != nil:
		return nil, err
	case result.Outcome == kv.CompareFailed:
		return nil, s.refuseStart(req, s.lastStart(req.name, every))
	}
	s.noteJobs() // the power may fail before the next poll
	return api.Lock{Name: req.name}, nil
}

// forgetStart deletes the key of a start, unless a newer start has replaced the key. The deletion is a separate
// command, because each try under one Idempotency-Key must propose the same bytes.
func (s *Server) forgetStart(ctx context.Context, req request, last onceStart) error {
	command, err := kv.Delete(onceKey(req.name), &last.key.Index)
	if err != nil {
		return err
	}
	req.key = ""
	req.since = 0
	_, _, err = s.cluster.commit(ctx, &req, command)
	return err
}
