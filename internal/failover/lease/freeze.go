package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// MaxPause is how long a program may stay frozen beyond the guard's time in its tenure. It is then killed.
const MaxPause = 15 * minute

// freezeState is what is known under one token about pausing the program.
type freezeState struct {
	// allowed means that the program may be frozen. Each renewal sets it from its answer, and the loss of the lock
	// clears it. So does an agent that refuses late renewals.
	allowed bool
	// disconnected means that the action Disconnect has been returned since the last renewal.
	disconnected bool
}

// adoptSurvivor continues a program that has outlasted its driver. The program is paused until its lock is renewed, and
// its data is replicated again.
func (m *Machine) adoptSurvivor(l api.Lock, killAt raft.Time) {
	m.enter(Running)
	m.takeToken(l, 0)
	// The tenure is rebuilt from the time of the last renewal, which lies the guard's share of a lease before killAt.
	// renewedAt stays 0, so only a new renewal can thaw the program.
	asked := killAt - min(killAt, m.lease().GuardAt())
	m.holding.tenure = lock.NewTenure(asked, m.ttl()).Killable()
	m.holding.tenure.Renewed(asked, asked)
	m.holding.freeze.allowed = true
	m.run = run{began: m.now}
	m.log("the service has outlasted its supervisor, and goes on")
	m.freeze()
	m.renew()
}

// mayOutlastTenure reports whether the program may stay frozen beyond its tenure, instead of being killed.
func (m *Machine) mayOutlastTenure() bool {
	return m.holding.freeze.allowed && !m.holding.leaving && (m.state == Running || m.state == Paused) && m.now < m.pauseEnd()
}

func (m *Machine) pauseEnd() raft.Time { return m.holding.tenure.GuardAt() + MaxPause }

// fenceAtLeaseEnd fences the program at the end of its lease. It freezes the program if that is allowed, and otherwise
// kills it.
func (m *Machine) fenceAtLeaseEnd() {
	if !m.holding.freeze.allowed {
		m.kill()
		return
	}
	m.freeze()
	m.log("the lease is not renewed, and the service is paused")
	m.followPause()
}

func (m *Machine) freeze() {
	m.enter(Paused)
	m.do(Pause{})
	m.do(DropAddress{})
	m.do(Check{On: false})
	m.status("paused here")
}

// followPause thaws a paused program once it has a fresh lease and its data.
func (m *Machine) followPause() {
	switch {
	case !m.leaseIsFresh():
		// A short lease may end long before the tenure, and so brief a pause must not cost the program its connections.
		if m.phase() == lock.Over && !m.holding.freeze.disconnected {
			m.holding.freeze.disconnected = true
			m.do(Disconnect{})
		}
	// Even a program that is to stop is thawed first, so that it can stop in an orderly way.
	case m.holding.files == inPlace:
		m.thaw()
	case m.holding.leaving:
		m.kill()
	case m.holding.files == absent:
		m.holding.files = fetching
		m.ask(Prepare{Survivor: true, Pinned: m.pin.reliedOn})
	}
}

// thaw thaws the program. Resume is added as a request, so that it follows the Watchdog of this step. A driver that
// hangs between the two is then killed before it can thaw the program too late.
func (m *Machine) thaw() {
	m.enter(Running)
	m.log("the lease is renewed, and the service runs again")
	m.status("runs here")
	m.do(Check{On: m.run.up && m.cfg.Checked})
	m.ask(Resume{m.issueTerm()})
	if m.holding.leaving {
		// The next step sends SIGTERM.
		m.due = m.now + 1
	}
}

func (m *Machine) freezeFailed(err error) {
	if m.state.hasProcess() && m.state != Killing {
		m.log("%v; the service is killed", err)
		m.run.killedFor = err
		m.kill()
	}
}
