package lease

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// neverStarted is the exit code of a program that was not started: that of SIGTERM in a shell.
	neverStarted = 128 + 15
	// approachEvery is the pause between two looks at a successor that catches up.
	approachEvery = raft.Time(50)
)

// hold is the time for which the device has one token.
type hold struct {
	lock    api.Lock
	began   raft.Time
	tenure  *lock.Tenure
	renewal renewal
	files   files
	move    move
	// leaving: the program does not start again under this token.
	leaving  bool
	silenced bool // the action Silence was returned
	// dataFailure is the reason why the program cannot go on with the data of this device.
	dataFailure error
	startTerm   Term     // in the state Starting
	restart     restart  // in the state Backoff
	handover    handover // from the state HandingOver on
	code        int      // of the last run
}

// move is the wish of the cluster that another device get the lock.
type move struct {
	successor string
	lookAt    raft.Time // of the next Approach
	decided   bool      // the program stops for it
}

// startHolding begins a hold. asked is the time just before the call that gave the token.
func (m *Machine) startHolding(l api.Lock, asked raft.Time) {
	m.enter(Confirming)
	m.hold = hold{lock: l, began: m.now, leaving: m.stopped != nil, code: neverStarted}
	m.hold.tenure = lock.NewTenure(asked, m.ttl()).Killable()
	m.pin.relied = m.pin.isStored()
	m.do(Hold{Lock: l, BeatEvery: m.ttl() / lock.SteadyRenewalsPerTTL})
	m.renew()
}

func (m *Machine) ttl() raft.Time { return raft.Time(m.hold.lock.TTLMS) }

func (m *Machine) phase() lock.Phase { return m.hold.tenure.Phase(m.now) }

func (m *Machine) term() Term {
	return Term{KillAt: m.hold.tenure.GuardAt(), Deadline: m.hold.tenure.Deadline()}
}

// mayStart reports whether a program may be started now.
func (m *Machine) mayStart() bool { return !m.hold.leaving && m.phase() == lock.Running }

// followTenure does what the phase of the tenure, and the wish to leave, demand in the present state.
func (m *Machine) followTenure() {
	phase := m.phase()
	switch m.state {
	case Confirming, Preparing, Backoff:
		if m.hold.leaving || phase >= lock.Stopping {
			m.handOver(m.endReason())
		} else if m.state == Confirming && m.mayStart() {
			m.prepare()
		}
	case Running, Stopping, Killing:
		if phase >= lock.Stopping && !m.hold.silenced && m.state != Killing {
			m.hold.silenced = true
			m.do(Silence{})
		}
		if phase == lock.Over {
			m.kill()
			return
		}
		if phase == lock.Stopping {
			m.hold.leaving = true
			m.do(DropAddress{})
		}
		if m.hold.leaving {
			m.terminate()
		}
	}
}

// expireHold handles the timers that outlast a state.
func (m *Machine) expireHold() {
	if m.passed(&m.hold.renewal.retryAt) {
		m.renew()
	}
	if m.passed(&m.hold.move.lookAt) {
		m.moveTo(m.hold.move.successor)
	}
	if m.passed(&m.run.recoverAt) {
		m.history.failures.failing = false
	}
}

func (m *Machine) nextOfHold() raft.Time {
	next := earliest(m.hold.renewal.retryAt, m.hold.move.lookAt, m.run.recoverAt)
	if m.state == Starting || m.state == HandingOver || m.phase() == lock.Over {
		return next // only an event ends these
	}
	return earliest(next, m.hold.tenure.Next())
}

// moveTo stops the program as soon as its successor lacks little. A successor of "" ends the wait.
func (m *Machine) moveTo(successor string) {
	move := &m.hold.move
	if move.successor != "" && successor == "" && !m.hold.leaving {
		m.log("the move is off, and the program runs on: the other device has not caught up with its data")
	}
	move.successor = successor
	move.lookAt = 0
	switch {
	case successor == "":
	case m.cfg.Data && m.state.hasProcess() && !m.hold.leaving:
		m.ask(Approach{Device: successor})
	default:
		m.approached(true)
		m.followTenure()
	}
}

func (m *Machine) approached(near bool) {
	if !near {
		m.hold.move.lookAt = m.now + approachEvery
		return
	}
	m.hold.move.decided = true
	m.hold.leaving = true
}

// addressFailed stops the program, because clients cannot reach it. Another device may then start it,
// unless the lock is pinned.
func (m *Machine) addressFailed(err error) {
	if !m.pin.relied {
		m.log("%v; stops the program", err)
		m.hold.leaving = true
	}
}

// endReason returns the reason why the machine has ended the program, or nil.
func (m *Machine) endReason() error {
	switch {
	case m.hold.dataFailure != nil:
		return fmt.Errorf("%s: %w: %w", m.cfg.Name, ErrLost, m.hold.dataFailure)
	case m.hold.move.decided:
		return fmt.Errorf("%s: %w", m.cfg.Name, ErrMoved)
	case m.phase() >= lock.Stopping:
		return fmt.Errorf("%s: %w", m.cfg.Name, ErrLost)
	}
	return nil
}

// setWatchdog makes the service manager end the program in time if the driver and the guard hang.
func (m *Machine) setWatchdog() {
	switch {
	case m.state == Done:
	case !m.state.hasProcess() || (m.state == Killing && m.cfg.SureKill):
		m.do(Watchdog{})
	case m.state != Killing: // there the last time stands, for processes that the driver may not signal
		m.do(Watchdog{At: m.hold.tenure.FeedUntil() + m.ttl()/lock.WatchdogShare})
	}
}
