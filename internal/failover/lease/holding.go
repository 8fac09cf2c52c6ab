package lease

import (
	"cmp"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// neverStarted is the exit code for a program that was not started. A shell gives the same code for SIGTERM.
	neverStarted = 128 + 15
	// approachEvery is the pause between two looks at a successor that catches up.
	approachEvery = raft.Time(50)
)

// holding is the state of the machine while the device has one token. takeToken resets it.
type holding struct {
	lock  api.Lock
	began raft.Time
	// tenure has the phases that follow from the last renewal and the TTL.
	tenure *lock.Tenure
	// renewedAt is the time just before the request for the last renewal that has counted, or 0.
	renewedAt raft.Time
	renewal   renewal
	files     files
	move      move
	// leaving means that the program must stop, and does not start again under this token. Nothing clears it.
	leaving bool
	// silenced means that the action Silence has been returned.
	silenced bool
	// reportedFailing means that the program was reported as failing, and has not run well since.
	reportedFailing bool
	// yielded means that the lock is left to a device with newer data, and that the wait for the lock goes on
	// afterwards.
	yielded bool
	// dataFailure is the reason why the program cannot go on with the data of this device, or nil.
	dataFailure error
	// term is the last Term that the driver has got.
	term   Term
	freeze freezeState
	// restart is valid in the state Backoff.
	restart restart
	// handover is valid from the state HandingOver on.
	handover handover
	// code is the exit code of the last run.
	code int
}

// move is the cluster's request that another device get the lock.
type move struct {
	successor string
	// lookAt is the time of the next Approach, or 0.
	lookAt raft.Time
	// decided means that the program stops for this move.
	decided bool
}

// startHolding begins to hold a lock. asked is the time just before the call that gave the token. The token alone
// starts no program, because it may be old by the time it arrives.
func (m *Machine) startHolding(l api.Lock, asked raft.Time) {
	m.enter(Confirming)
	m.takeToken(l, asked)
	m.renew()
}

func (m *Machine) takeToken(l api.Lock, asked raft.Time) {
	m.holding = holding{lock: l, began: m.now, leaving: m.stopped != nil, code: neverStarted}
	m.holding.tenure = lock.NewTenure(asked, m.ttl()).Killable()
	m.pin.reliedOn = m.pin.isStored() || m.pin.forced
	m.do(Hold{Lock: l, BeatEvery: raft.Time(cmp.Or(l.LeaseMS, l.TTLMS)) / lock.SteadyRenewalsPerTTL})
}

func (m *Machine) ttl() raft.Time { return raft.Time(m.holding.lock.TTLMS) }

func (m *Machine) phase() lock.Phase { return m.holding.tenure.Phase(m.now) }

// leaseTime returns the time after a renewal before which no other device gets the lock. A pinned lock cannot be
// revoked, so its short lease does not apply.
func (m *Machine) leaseTime() raft.Time {
	if short := raft.Time(m.holding.lock.LeaseMS); short != 0 && !m.pin.reliedOn {
		return short
	}
	return m.ttl()
}

// lease returns the phases for which the last renewal lets the program run. They are those of the tenure, but by the
// short lease if there is one. The lease is over while no renewal has counted.
func (m *Machine) lease() *lock.Tenure {
	lease := lock.NewTenure(m.holding.renewedAt, m.leaseTime()).Killable()
	if lease.Renewed(m.holding.renewedAt, m.holding.renewedAt); m.holding.renewedAt == 0 {
		lease.Lost()
	}
	return lease
}

// leaseIsFresh reports whether the last renewal is recent enough for a start or a thaw.
func (m *Machine) leaseIsFresh() bool {
	return m.phase() == lock.Running && m.lease().Phase(m.now) == lock.Running
}

func (m *Machine) term() Term {
	return Term{KillAt: m.lease().GuardAt(), Deadline: m.holding.tenure.Deadline(), Freeze: m.holding.freeze.allowed}
}

// issueTerm returns the present term, and notes that the driver is about to get it.
func (m *Machine) issueTerm() Term {
	m.holding.term = m.term()
	return m.holding.term
}

// followTenure does what the time since the last renewal demands in the present state. It also stops a program that is
// leaving.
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
	case m.holding.leaving || m.phase() >= lock.Stopping:
		m.handOver(m.endReason())
	// The machine waits for the next renewal.
	case !m.leaseIsFresh():
	case m.state == Confirming:
		m.prepare()
	case m.state == Preparing && m.holding.files == inPlace:
		m.enter(Starting)
		m.ask(Start{Term: m.issueTerm(), Pinned: m.pin.reliedOn})
	}
}

func (m *Machine) followWithProgram() {
	phase := m.phase()
	// A program that may be frozen is paused when its lease ends, and not stopped when its tenure does.
	if m.mayOutlastTenure() {
		phase = lock.Running
	}
	// Silence must precede the signals, because a program that ends closes its connections.
	if phase >= lock.Stopping && !m.holding.silenced && m.state != Killing {
		m.silence(phase)
	}
	if phase == lock.Stopping {
		m.holding.leaving = true
		m.do(DropAddress{})
	}
	switch {
	case phase == lock.Over || m.state == Killing:
		m.kill()
	case m.state == Paused:
		m.followPause()
	case m.lease().Phase(m.now) == lock.Over:
		m.fenceAtLeaseEnd()
	default:
		if m.term() != m.holding.term {
			m.do(Extend{m.issueTerm()})
		}
		if m.holding.leaving {
			m.terminate()
		}
	}
}

// silence lets the driver use half of the time until the kill for silencing the program. A program that ends at once
// would otherwise close its connections before a slow device has reached them.
func (m *Machine) silence(phase lock.Phase) {
	m.holding.silenced = true
	var s Silence
	if killAt := min(m.holding.tenure.Next(), m.lease().GuardAt()); phase == lock.Stopping && killAt > m.now {
		s.Patience = (killAt - m.now) / 2
	}
	m.do(s)
}

// expireTimers handles the timers that outlast a state.
func (m *Machine) expireTimers() {
	if m.passed(&m.holding.renewal.retryAt) {
		m.renew()
	}
	if m.passed(&m.holding.move.lookAt) {
		m.moveTo(m.holding.move.successor)
	}
	if m.passed(&m.run.recoverAt) {
		m.policy.failures.looping = false
	}
}

func (m *Machine) nextWhileHolding() raft.Time {
	next := earliest(m.holding.renewal.retryAt, m.holding.move.lookAt, m.run.recoverAt)
	if m.state == Starting || m.state == HandingOver {
		// Only an event ends these two states, so the phases need no Tick.
		return next
	}
	for _, t := range []*lock.Tenure{m.holding.tenure, m.lease()} {
		if t.Phase(m.now) != lock.Over {
			next = earliest(next, t.Next())
		}
	}
	if m.mayOutlastTenure() {
		next = earliest(next, m.pauseEnd())
	}
	return next
}

// moveTo stops the program as soon as the successor lacks little of the data. Stopping earlier would keep the program
// down while the successor catches up. The successor "" cancels the move.
func (m *Machine) moveTo(successor string) {
	move := &m.holding.move
	if move.successor != "" && successor == "" && !m.holding.leaving {
		m.log("the move was cancelled, because the standby has not caught up; the program keeps running")
	}
	move.successor = successor
	move.lookAt = 0
	switch {
	case successor == "":
	case m.cfg.Data && m.state.hasProcess() && !m.holding.leaving:
		m.ask(Approach{Device: successor})
	default:
		m.approached(true)
	}
}

func (m *Machine) approached(near bool) {
	if !near {
		m.holding.move.lookAt = m.now + approachEvery
		return
	}
	m.holding.move.decided = true
	m.holding.leaving = true
}

// addressFailed stops the program, because clients cannot reach it, and another device may then start it. Under a pin
// no other device could, so the program keeps running.
func (m *Machine) addressFailed(err error) {
	if !m.pin.reliedOn {
		m.log("%v; stops the program", err)
		m.holding.leaving = true
	}
}

// dataStopError ends a holding because of its data. It counts as ErrLost, so that the exit code says that the program
// has not ended by itself, but its text does not blame the lease.
type dataStopError struct{ reason error }

func (e dataStopError) Error() string   { return "the program was stopped: " + e.reason.Error() }
func (e dataStopError) Unwrap() []error { return []error{ErrLost, e.reason} }

// endReason returns the reason why the machine has ended the program, or nil after an ordinary stop.
func (m *Machine) endReason() error {
	switch {
	case m.holding.dataFailure != nil:
		return fmt.Errorf("%s: %w", m.cfg.Name, dataStopError{m.holding.dataFailure})
	case m.holding.move.decided:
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
	// The driver still has work to do for a frozen program, so it gets the time for one more renewal.
	case m.state == Paused:
		m.do(Watchdog{At: m.now + m.attemptTime() + m.ttl()/lock.SteadyRenewalsPerTTL})
	// In the state Killing the last time stands, so that the watchdog ends the processes that the driver may not
	// signal.
	case m.state != Killing:
		m.do(Watchdog{At: m.lease().FeedUntil() + m.leaseTime()/lock.WatchdogShare})
	}
}
