package partsim

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// lags has the times between a change and the next look.
var lags = []time.Duration{10 * time.Millisecond, 30 * time.Millisecond, 70 * time.Millisecond, 250 * time.Millisecond}

var errDropped = errors.New("dropped")

// supervisor is one process that drives Decide by the contract of package reconcile.
type supervisor struct {
	*device

	machine    *lease.Machine // or nil
	order      uint64
	tickAt     time.Duration
	role       reconcile.Role
	token      uint64
	preparing  bool // a Prepare has no answer yet
	progress   lease.Progressed
	quits, out bool
	reported   string // the state in the last report of the machine

	plan      reconcile.Plan
	woken     bool
	cluster   *reconcile.Cluster
	successor uint64
	addition  int
	edits     bool // for the next look
	commands  []*reconcile.Command
	busy      []*action
	results   []reconcile.Result
	traced    string
}

type action struct {
	reconcile.Action
	task *task
}

func startSupervisor(d *device) {
	s := &supervisor{device: d, addition: d.added}
	d.super = s
	text, err := json.Marshal(d.stored)
	if err := errors.Join(err, json.Unmarshal(text, &s.plan.Memory)); err != nil {
		d.w.fail("the memory cannot be stored: %w", err)
	}
	if d.killAt != 0 {
		s.role = reconcile.Paused
		s.newMachine(lease.Begin{Survivor: api.Lock{Token: d.turn, TTLMS: d.w.lock().TTLMS}, KillAt: milliseconds(d.killAt)})
	}
	s.look()
}

func (s *supervisor) alive() bool { return s.super == s }

// deafTo reports whether a unit is down, and stays without a listener.
func (s *supervisor) deafTo(name string) bool {
	down := s.setup.Units && !s.slot(name).runs()
	atRest := !s.woken && len(s.busy) == 0
	if down && atRest {
		return !slices.Contains(s.plan.Listen, name)
	}
	return false
}

func (s *supervisor) wake() {
	if s.woken {
		return
	}
	s.woken = true
	s.after(lags[s.w.random.IntN(len(lags))], func() {
		if s.woken = false; s.alive() {
			s.look()
		}
	})
}

func (s *supervisor) look() {
	facts := s.gather()
	edits := facts.DataEdited
	if s.w.Hide != nil {
		s.w.Hide(&facts)
	}
	before := s.plan
	s.plan = reconcile.Decide(facts, before.Memory)
	s.trace(facts)
	if s.stored = s.plan.Memory; !s.stored.SameAfterBoot(s.card) {
		s.card = s.stored
	}
	if edits && !s.plan.ResetEdits {
		s.w.judge.foundEdit(s.device)
	}
	s.edited = s.edited && !s.plan.ResetEdits
	s.w.owner.seen(s.device)
	if next := s.plan.Next; next != 0 && next != before.Next {
		s.after(s.bootedAt+next-s.now, func() {
			if s.plan.Next == next {
				s.wake()
			}
		})
	}
	if s.plan.Memory.RolledBack != before.Memory.RolledBack {
		s.after(copyTime, s.wake)
	}
	s.annex()
	s.noteArrival()
	for _, a := range slices.Clone(s.busy) {
		if slices.ContainsFunc(s.plan.Cancel, func(c reconcile.Action) bool { return c.Verb == a.Verb }) {
			a.task.end(errDropped)
		}
	}
	for _, a := range s.plan.Actions {
		s.act(a)
	}
	s.tellMachine()
}

// annex fences a person's containers.
func (s *supervisor) annex() {
	inRun := s.role == reconcile.Holding || s.role == reconcile.Paused
	if !inRun && !s.plan.Early {
		return
	}
	freezes := s.plan.Early && s.barred == nil
	s.frozen = s.frozen || freezes
	if !s.dockerDown {
		s.adopt()
		for _, p := range s.slots {
			p.annexed = p.loose
		}
	}
}

func (s *supervisor) tellMachine() {
	s.compete()
	standing := s.plan.Status.Standing
	progress := lease.Progressed{Up: standing == reconcile.Serving, Failing: standing == reconcile.Failing}
	switch end := s.plan.End; {
	case end != nil:
		s.prepared(end.Err)
		s.leave(*end)
	case s.plan.Ready:
		s.prepared(nil)
	case s.plan.Early:
		s.answer(0, lease.Hurry{})
	case s.role == reconcile.Holding && progress != s.progress:
		s.progress = progress
		s.answer(0, progress)
	}
}

func (s *supervisor) act(planned reconcile.Action) {
	a := &action{Action: planned}
	s.busy = append(s.busy, a)
	ops := s.opsOf(planned)
	if !s.setup.Units { // Compose and dockerd take their time
		ops = append(slices.Repeat([]op{always(func() {})}, s.w.random.IntN(4)), ops...)
	}
	a.task = s.begin(ops, func(err error) {
		s.busy = slices.DeleteFunc(s.busy, func(other *action) bool { return other == a })
		result := reconcile.Result{Action: planned, Err: err}
		if errors.Is(err, errDropped) || errors.Is(err, errRefused) {
			result = reconcile.Result{Action: planned, Dropped: true}
		}
		s.results = append(s.results, result)
		s.wake()
	})
}

var (
	roleNames  = []string{"down", "preparing", "holding", "paused", "leaving"}
	verbNames  = []string{"Start", "Restart", "Stop", "Publish", "Wake", "Check", "Confine", "Complete", "Renew", "Upgrade"}
	stateNames = []string{"unknown", "absent", "created", "refused", "ended", "interrupted", "stopped", "changing", "stopping", "unhealthy", "stranded", "up", "idle"}
)

func (s *supervisor) trace(f reconcile.Facts) {
	if s.w.Trace == nil {
		return
	}
	line := fmt.Sprint(s.index, " ", roleNames[f.Role])
	for _, p := range f.Parts {
		n := s.plan.Memory.Notes[p.Key]
		line += fmt.Sprintf(" | %s%s %s %s/%s", p.Name, p.Image.Used.Version, stateNames[p.State], n.Hold, s.plan.Why[p.Key])
		for i, set := range []bool{p.Loose, n.StartRequested, n.Done, n.Early, n.Rollback} {
			if set {
				line += " " + []string{"loose", "asked", "done", "early", "rollback"}[i]
			}
		}
	}
	for _, a := range s.plan.Actions {
		line += " -> " + verbNames[a.Verb]
	}
	if s.plan.End != nil {
		line += " END " + s.plan.End.Err.Error()
	}
	if line != s.traced {
		s.traced = line
		s.w.trace("%s", line)
	}
}
