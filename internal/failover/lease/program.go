package lease

import (
	"cmp"
	"fmt"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// The guard must kill the program within one part in guardShare of the lease. Otherwise the driver does it.
const guardShare = 20

// files is the state of the data's files under one token.
type files uint8

const (
	absent files = iota
	fetching
	inPlace
)

// restart describes the failure of the program that has led to the state Backoff.
type restart struct {
	why     string
	backoff raft.Time
	// result is the error with which the holding ends if the program does not start here again. nil stands for
	// endReason.
	result error
	// unprepared means that the data could not be put in place.
	unprepared bool
}

func (m *Machine) prepare() {
	m.enter(Preparing)
	m.ask(Prepare{Again: m.holding.files == inPlace, Pinned: m.pin.reliedOn})
	m.holding.files = fetching
}

func (m *Machine) prepared(e Prepared) {
	m.holding.files = inPlace
	if e.Err != nil {
		m.holding.files = absent
	}
	switch {
	case e.Err == nil:
	case m.state == Preparing && e.Yielded:
		m.holding.yielded = true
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
		// A program may close its port long before it has saved its data, and must not be killed as hung meanwhile.
		m.do(Check{On: false})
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
	m.holding.code = e.Code
	if m.cfg.Job && e.Err != nil {
		// A cron job that did not start has not run, so the error keeps it from being recorded.
		m.handOver(e.Err)
		return
	}
	// The run counts only for the time in which the program worked. A long crash loop must not pass for a steady run.
	var ran raft.Time
	if lasted := m.now - ended.began; ended.hasServed {
		ran = max(lasted, 1) - min(e.Looped, max(lasted, 1))
	}
	// The failure is noted here, because it must also be remembered if a move has ended the run.
	if ended.partFails {
		m.policy.failures = failures{looping: true, last: ended.waitsFor, why: ended.why}
	}
	m.policy.endedByPerson = e.Final
	why := cmp.Or(ended.killedFor, e.Err, fmt.Errorf("the program ended with exit code %d", e.Code))
	m.fail(e, ran, restart{why: why.Error()})
}

// fail decides whether the program starts again under this token. ran is 0 if the program never came up.
func (m *Machine) fail(e Exited, ran raft.Time, r restart) {
	if !m.cfg.Restart || m.policy.endedByPerson || m.holding.leaving || m.phase() != lock.Running || m.holding.files == fetching {
		m.handOver(cmp.Or(r.result, m.endReason()))
		return
	}
	var here bool
	r.backoff, here = m.policy.crashed(e, ran, r.why)
	m.enter(Backoff)
	m.holding.restart = r
	if !here {
		m.resolveBackoff(false)
		return
	}
	m.ask(Assess{})
}

func (m *Machine) hurry() {
	// While due is 0 the machine still waits for Assessed, and no restart has been planned.
	if m.state == Backoff && m.due != 0 {
		m.due = m.now
	}
}

func (m *Machine) assessed(fit bool) {
	if m.state == Backoff && !fit && m.holding.restart.unprepared {
		m.policy.failures.lackedData = true
	}
	m.resolveBackoff(fit)
}

// resolveBackoff sets the time of the restart, or leaves the program to another device. fit says whether a restart on
// this device could succeed.
func (m *Machine) resolveBackoff(fit bool) {
	r := m.holding.restart
	switch {
	case m.state != Backoff:
		return
	// Under a pin no other device can take over, so this one keeps trying, slowly.
	case !fit && m.pin.reliedOn:
		r.backoff = maxBackoff
	case !fit:
		m.log("%s; another device may try", r.why)
		m.handOver(cmp.Or(r.result, m.endReason()))
		return
	}
	m.hasStatus = true
	m.do(Restarting{Why: r.why, In: r.backoff})
	m.due = m.now + r.backoff
}
