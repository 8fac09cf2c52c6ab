package lease

import (
	"cmp"
	"fmt"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// The guard must kill the program within a twentieth of the lease.
const guardShare = 20

// files is the state of the files and the data under one token.
type files uint8

const (
	absent files = iota
	fetching
	inPlace
)

// restart is what follows a failure of the program.
type restart struct {
	why   string
	pause raft.Time
	// result ends the hold if the program does not start here again. nil stands for endReason.
	result error
	// unprepared: the files or the data could not be put in place.
	unprepared bool
}

func (m *Machine) prepare() {
	m.enter(Preparing)
	m.ask(Prepare{Again: m.hold.files == inPlace, Pinned: m.pin.relied})
	m.hold.files = fetching
}

func (m *Machine) prepared(e Prepared) {
	m.hold.files = inPlace
	if e.Err != nil {
		m.hold.files = absent
	}
	switch {
	case e.Err == nil:
	case m.state == Preparing && e.Yielded:
		m.hold.yielded = true
		m.handOver(e.Err)
	case m.state == Preparing:
		m.fail(Exited{Err: e.Err}, 0, restart{why: e.Err.Error(), result: e.Err, unprepared: true})
	case m.state == Paused:
		m.freezeFailed(e.Err)
	}
}

func (m *Machine) started(err error) {
	if err != nil {
		m.fail(Exited{Err: err}, 0, restart{why: err.Error(), result: err})
		return
	}
	m.enter(Running)
	m.run = run{began: m.now}
}

func (m *Machine) terminate() {
	if m.state == Running {
		m.enter(Stopping)
		m.due = m.now + m.cfg.StopTimeout
		m.do(Check{On: false}) // a program may close its port long before it has saved its data
		m.do(Terminate{})
	}
}

func (m *Machine) kill() {
	if m.state.hasProcess() && m.state != Killing {
		m.enter(Killing)
		m.due = m.now + m.leaseTime()/guardShare
		m.do(Kill{})
	}
}

func (m *Machine) exited(e Exited) {
	ended := m.run
	m.run = run{}
	m.do(Check{On: false})
	m.hold.code = e.Code
	if m.cfg.Job && e.Err != nil {
		m.handOver(e.Err) // a job that did not start has not run
		return
	}
	var ran raft.Time
	if lasted := m.now - ended.began; ended.wasUp {
		ran = max(lasted, 1) - min(e.Looped, max(lasted, 1))
	}
	if ended.partFails { // also if a move has ended the run
		m.history.failures = failures{failing: true, last: ended.waitsFor, why: ended.why}
	}
	m.history.interrupted = e.Final
	why := cmp.Or(ended.killedFor, e.Err, fmt.Errorf("the program ended with exit code %d", e.Code))
	m.fail(e, ran, restart{why: why.Error()})
}

// fail decides whether the program starts again under this token. ran is 0 if it did not start.
func (m *Machine) fail(e Exited, ran raft.Time, r restart) {
	if !m.cfg.Restart || m.history.interrupted || m.hold.leaving || m.phase() != lock.Running || m.hold.files == fetching {
		m.handOver(cmp.Or(r.result, m.endReason()))
		return
	}
	var here bool
	r.pause, here = m.history.crashed(e, ran, r.why)
	m.enter(Backoff)
	m.hold.restart = r
	if !here {
		m.resolveBackoff(false)
		return
	}
	m.ask(Assess{})
}

func (m *Machine) hurry() {
	if m.state == Backoff && m.due != 0 {
		m.due = m.now
	}
}

func (m *Machine) assessed(fit bool) {
	if m.state == Backoff && !fit && m.hold.restart.unprepared {
		m.history.failures.lackedData = true
	}
	m.resolveBackoff(fit)
}

// resolveBackoff sets the pause before the restart, or leaves the program to another device.
func (m *Machine) resolveBackoff(fit bool) {
	r := m.hold.restart
	switch {
	case m.state != Backoff:
		return
	case !fit && m.pin.relied:
		r.pause = maxPause
	case !fit:
		m.log("%s; another device may try", r.why)
		m.handOver(cmp.Or(r.result, m.endReason()))
		return
	}
	m.shown = true
	m.do(Restarting{Why: r.why, In: r.pause})
	m.due = m.now + r.pause
}
