package lease

import (
	"cmp"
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
	lock   api.Lock
	began  raft.Time
	tenure *lock.Tenure
	// renewedAt is the time just before the last renewal that has counted, or 0.
	renewedAt raft.Time
	renewal   renewal
	files     files
	move      move
	// leaving: the program does not start again under this token.
	leaving  bool
	silenced bool // the action Silence was returned
	failed   bool // the program was reported as failing, and has not run well since
	yielded  bool // the lock is left to a device with newer data, and the wait for it goes on
	// dataFailure is the reason why the program cannot go on with the data of this device.
	dataFailure error
	term        Term // the last one that the driver got
	freeze      freeze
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
	m.takeToken(l, asked)
	m.renew()
}

func (m *Machine) takeToken(l api.Lock, asked raft.Time) {
	m.hold = hold{lock: l, began: m.now, leaving: m.stopped != nil, code: neverStarted}
	m.hold.tenure = lock.NewTenure(asked, m.ttl()).Killable()
	m.pin.relied = m.pin.isStored() || m.pin.forced
	m.do(Hold{Lock: l, BeatEvery: raft.Time(cmp.Or(l.LeaseMS, l.TTLMS)) / lock.SteadyRenewalsPerTTL})
}

func (m *Machine) ttl() raft.Time { return raft.Time(m.hold.lock.TTLMS) }

func (m *Machine) phase() lock.Phase { return m.hold.tenure.Phase(m.now) }

// leaseTime returns the time after a renewal before which no other device gets the lock.
func (m *Machine) leaseTime() raft.Time {
	if short := raft.Time(m.hold.lock.LeaseMS); short != 0 && !m.pin.relied {
		return short
	}
	return m.ttl()
}

// lease returns the times for which the last renewal lets the program run. The tenure may be over while a
// paused program waits for a new lease.
func (m *Machine) lease() *lock.Tenure {
	lease := lock.NewTenure(m.hold.renewedAt, m.leaseTime()).Killable()
	if lease.Renewed(m.hold.renewedAt, m.hold.renewedAt); m.hold.renewedAt == 0 {
		lease.Lost()
	}
	return lease
}

// fresh reports whether the last renewal is young enough for a start or a thaw.
func (m *Machine) fresh() bool {
	return m.phase() == lock.Running && m.lease().Phase(m.now) == lock.Running
}

func (m *Machine) term() Term {
	return Term{KillAt: m.lease().GuardAt(), Deadline: m.hold.tenure.Deadline(), Freeze: m.hold.freeze.allowed}
}

// grant returns the present term, which the driver is about to get.
func (m *Machine) grant() Term {
	m.hold.term = m.term()
	return m.hold.term
}

// followTenure does what the time since the last renewal, and the wish to leave, demand in the present state.
func (m *Machine) followTenure() {
	switch m.state {
	case Confirming, Preparing, Backoff:
		m.followWithoutProgram()
	case Running, Paused, Stopping, Killing:
		m.followWithProgram()
	}
}

func (m *Machine) followWithoutProgram() {
	switch {
	case m.hold.leaving || m.phase() >= lock.Stopping:
		m.handOver(m.endReason())
	case !m.fresh():
	case m.state == Confirming:
		m.prepare()
	case m.state == Preparing && m.hold.files == inPlace:
		m.enter(Starting)
		m.ask(Start{Term: m.grant(), Pinned: m.pin.relied})
	}
}

func (m *Machine) followWithProgram() {
	phase := m.phase()
	if m.patient() {
		phase = lock.Running
	}
	if phase >= lock.Stopping && !m.hold.silenced && m.state != Killing {
		m.silence(phase)
	}
	if phase == lock.Stopping {
		m.hold.leaving = true
		m.do(DropAddress{})
	}
	switch {
	case phase == lock.Over || m.state == Killing:
		m.kill()
	case m.state == Paused:
		m.followPause()
	case m.lease().Phase(m.now) == lock.Over:
		m.pause()
	default:
		if m.term() != m.hold.term {
			m.do(Extend{m.grant()})
		}
		if m.hold.leaving {
			m.terminate()
		}
	}
}

// silence may use half of the time between SIGTERM and the kill. A program that ends at once would otherwise
// close its connections before a slow device has reached them.
func (m *Machine) silence(phase lock.Phase) {
	m.hold.silenced = true
	var s Silence
	if killAt := min(m.hold.tenure.Next(), m.lease().GuardAt()); phase == lock.Stopping && killAt > m.now {
		s.Patience = (killAt - m.now) / 2
	}
	m.do(s)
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
	if m.state == Starting || m.state == HandingOver {
		return next // only an event ends these
	}
	for _, t := range []*lock.Tenure{m.hold.tenure, m.lease()} {
		if t.Phase(m.now) != lock.Over {
			next = earliest(next, t.Next())
		}
	}
	if m.patient() {
		next = earliest(next, m.pauseEnd())
	}
	return next
}

// moveTo stops the program as soon as its successor lacks little. A successor of "" ends the wait.
func (m *Machine) moveTo(successor string) {
	move := &m.hold.move
	if move.successor != "" && successor == "" && !m.hold.leaving {
		m.log("the move was cancelled, because the standby has not caught up; the program keeps running")
	}
	move.successor = successor
	move.lookAt = 0
	switch {
	case successor == "":
	case m.cfg.Data && m.state.hasProcess() && !m.hold.leaving:
		m.ask(Approach{Device: successor})
	default:
		m.approached(true)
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

// givenUp is the end of a hold for the sake of its data. It counts as ErrLost, so that the exit code says that the
// program has not ended by itself, but its text blames no lease.
type givenUp struct{ reason error }

func (e givenUp) Error() string   { return "the program was stopped: " + e.reason.Error() }
func (e givenUp) Unwrap() []error { return []error{ErrLost, e.reason} }

// endReason returns the reason why the machine has ended the program, or nil.
func (m *Machine) endReason() error {
	switch {
	case m.hold.dataFailure != nil:
		return fmt.Errorf("%s: %w", m.cfg.Name, givenUp{m.hold.dataFailure})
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
	case m.state == Paused: // the driver has work to do for a frozen program
		m.do(Watchdog{At: m.now + m.attemptTime() + m.ttl()/lock.SteadyRenewalsPerTTL})
	case m.state != Killing: // there the last time stands, for processes that the driver may not signal
		m.do(Watchdog{At: m.lease().FeedUntil() + m.leaseTime()/lock.WatchdogShare})
	}
}
