package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// MaxPause is the time after which a frozen program is killed.
const MaxPause = 15 * minute

// freeze is what a hold knows about pauses of its program.
type freeze struct {
	allowed      bool // by the last renewal
	disconnected bool // the action Disconnect was returned since then
}

// adopt continues a program that has outlasted its driver. It is paused until its lock is renewed, and its
// data is replicated again.
func (m *Machine) adopt(l api.Lock, killAt raft.Time) {
	m.enter(Running)
	m.takeToken(l, 0)
	asked := killAt - min(killAt, m.lease().GuardAt())
	m.hold.tenure = lock.NewTenure(asked, m.ttl()).Killable()
	m.hold.tenure.Renewed(asked, asked)
	m.hold.freeze.allowed = true
	m.run = run{began: m.now}
	m.log("the service has outlasted its supervisor, and goes on")
	m.freeze()
	m.renew()
}

// patient reports whether the program may outlast its tenure, frozen.
func (m *Machine) patient() bool {
	return m.hold.freeze.allowed && !m.hold.leaving && (m.state == Running || m.state == Paused) && m.now < m.pauseEnd()
}

func (m *Machine) pauseEnd() raft.Time { return m.hold.tenure.GuardAt() + MaxPause }

// pause fences the program at the end of its lease.
func (m *Machine) pause() {
	if !m.hold.freeze.allowed {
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

func (m *Machine) followPause() {
	switch {
	case !m.fresh():
		if m.phase() == lock.Over && !m.hold.freeze.disconnected {
			m.hold.freeze.disconnected = true
			m.do(Disconnect{})
		}
	case m.hold.files == inPlace:
		m.resume()
	case m.hold.leaving:
		m.kill()
	case m.hold.files == absent:
		m.hold.files = fetching
		m.ask(Prepare{Survivor: true, Pinned: m.pin.relied})
	}
}

// resume thaws the program after the watchdog has the new term. So a driver that hangs in between is killed
// before it can thaw the program late.
func (m *Machine) resume() {
	m.enter(Running)
	m.log("the lease is renewed, and the service runs again")
	m.status("runs here")
	m.do(Check{On: m.run.up && m.cfg.Checked})
	m.ask(Resume{m.grant()})
	if m.hold.leaving {
		m.due = m.now + 1 // the next step stops it
	}
}

func (m *Machine) freezeFailed(err error) {
	if m.state.hasProcess() && m.state != Killing {
		m.log("%v; the service is killed", err)
		m.run.killedFor = err
		m.kill()
	}
}
