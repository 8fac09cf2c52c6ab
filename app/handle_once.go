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

// onceKey returns the key that exists while a job must not start again. Its value is the device that
// started the job and the Idempotency-Key of that call, and in a second line the TTL of the key.
func onceKey(job string) string { return api.KeyJobRan + job }

// oncePause is the time after a start in which a job is refused. A tenth is left out, because schedules
// and clocks are not exact: a daily job may start a second earlier than on the day before.
func oncePause(every raft.Time) raft.Time { return max(every-every/10, 1) }

// jobStart is the last start of a job, as this device knows it.
type jobStart struct {
	call  string
	index uint64 // of its key; 0 without one
	bars  bool   // the job must not start again yet
}

// lastStart judges by the caller's interval, if that is shorter than the one of the start.
func (s *Server) lastStart(job string, every raft.Time) jobStart {
	it, started := s.Store.Lookup(onceKey(job))
	if !started {
		return jobStart{}
	}
	call, ttlText, _ := strings.Cut(string(it.Value), "\n")
	ttl, _ := strconv.ParseUint(ttlText, 10, 63) // 0 from an earlier release, whose deadline stands
	pause := min(oncePause(every), raft.Time(ttl))
	earlier := raft.Time(ttl) - pause
	overByCluster := s.Node.ClusterTime()+earlier > it.Deadline
	end, timed := s.jobs.end(jobKey{onceKey(job), uint64(it.Index)})
	overHere := timed && time.Until(end) < time.Duration(earlier)*time.Millisecond
	return jobStart{call: call, index: uint64(it.Index), bars: !overByCluster && !overHere}
}

// refusal returns nil if the job may start.
func (j jobStart) refusal(job string) error {
	if !j.bars {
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
	case req.key != "" && last.call == call: // an earlier try of this call was committed
	case last.bars:
		return nil, last.refusal(req.name) // without writing an entry
	case last.index != 0:
		if err := s.forgetStart(ctx, *req, last); err != nil {
			return nil, err
		}
	}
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

// forgetStart deletes the key of a start, unless a newer start has replaced it. It is a command of its
// own, because each try under one Idempotency-Key must propose the same bytes.
func (s *Server) forgetStart(ctx context.Context, req request, last jobStart) error {
	command, err := kv.Delete(onceKey(req.name), &last.index)
	if err != nil {
		return err
	}
	req.key = ""
	req.since = 0
	_, _, err = s.cluster.commit(ctx, &req, command)
	return err
}
