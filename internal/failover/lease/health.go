package lease

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// CheckFailures is the number of failed health checks in a row after which the driver sends Hung.
	CheckFailures = 3
	// A program that fails has recovered when it has been healthy for twice as long as its last run, and for
	// minRecovery.
	minRecovery = 3 * second
)

// run is the health of one run of the program.
type run struct {
	began      raft.Time
	up         bool
	wasUp      bool // and has passed its check
	partFails  bool
	healthy    bool
	wasHealthy bool          // since it last came up
	unhealthy  int           // failed checks in a row, after one that passed
	waitsFor   string        // why it is not healthy
	why        reason.Reason // of waitsFor
	stopDelay  StopDelayed   // why its stop takes long; it replaces any other detail
	killedFor  error         // why the machine has killed it
	recoverAt  raft.Time     // when its earlier failures cease to count
}

// progressed runs the health check while the program is up. A restart by the package manager must not count
// as a hang.
func (m *Machine) progressed(p Progressed) {
	// A part that waits for a person may do so for ever, so the program never counts as recovered.
	partRecovered := m.run.partFails && !p.Up
	waits := partRecovered || p.Why.Cause == api.CauseAwaitsPerson
	if waits && !p.Failing {
		m.history.failures.failing = false
	}
	m.run = run{began: m.run.began, wasUp: m.run.wasUp, killedFor: m.run.killedFor, up: p.Up, partFails: p.Failing, waitsFor: p.Detail, why: p.Why}
	if m.state == Paused {
		m.run.healthy = p.Up && !m.cfg.Checked
		return
	}
	m.do(Check{On: p.Up && m.cfg.Checked && m.state != Stopping})
	if !p.Up {
		m.status("starts here: %s", p.Detail)
		return
	}
	m.status("runs here")
	if !m.cfg.Checked {
		m.checked(nil)
	}
}

func (m *Machine) checked(err error) {
	r := &m.run
	r.why = reason.Reason{}
	if err != nil {
		r.healthy = false
		r.recoverAt = 0
		r.waitsFor = "the health check fails: " + err.Error()
		if r.wasHealthy {
			r.unhealthy++
		}
		return
	}
	if f := m.history.failures; f.failing && !r.healthy {
		r.recoverAt = m.now + max(2*f.lastRun, minRecovery)
	}
	r.healthy = true
	r.waitsFor = ""
	r.wasUp = true
	r.wasHealthy = true
	r.unhealthy = 0
}

func (m *Machine) hung(err error) {
	m.log("the program is killed, as the check failed %d times: %v", CheckFailures, err)
	m.run.killedFor = fmt.Errorf("the health check failed: %w", err)
	m.kill()
}

// report tells the agent of a change in the state of the program.
func (m *Machine) report() {
	r := m.condition()
	if delay := m.run.stopDelay; delay.Detail != "" {
		r.Detail = delay.Detail
		r.Why = delay.Why
	}
	if r != m.reported {
		m.reported = r
		m.do(r)
		m.noteRecovery(r)
	}
}

// noteRecovery tells the standbys that a cause of failures has gone, which they may have shared.
func (m *Machine) noteRecovery(r Report) {
	switch {
	case r.State == api.ServiceFailing:
		m.hold.failed = true
	case r.State == api.ServiceRunning && m.hold.failed:
		m.hold.failed = false
		m.do(Recovered{Token: r.Token})
	}
}

func (m *Machine) condition() Report {
	f := m.history.failures
	token := m.hold.lock.Token
	switch {
	case m.state == Waiting:
		return f.orElse(Report{State: api.ProgramStandby})
	case m.state == HandingOver && m.hold.handover.step == sending:
		return f.orElse(Report{api.ServiceStopping, "it sends the last changes of its data", token, reason.Reason{}})
	case m.state >= HandingOver:
		return m.reported
	case m.state == Paused:
		return Report{api.ServicePaused, "it waits for the renewal of its lease", token, reason.Reason{}}
	case m.hold.leaving:
		return Report{api.ServiceStopping, m.run.waitsFor, token, m.run.why}
	case m.run.partFails:
		return Report{api.ServiceFailing, m.run.waitsFor, token, m.run.why}
	case f.failing:
		return Report{api.ServiceFailing, f.last, token, f.why}
	case m.run.unhealthy > 1:
		return Report{api.ServiceFailing, m.run.waitsFor, token, m.run.why}
	case m.run.healthy:
		return Report{api.ServiceRunning, "", token, reason.Reason{}}
	case m.state == Backoff:
		return Report{api.ServiceStarting, f.last, token, f.why}
	}
	return Report{api.ServiceStarting, m.run.waitsFor, token, m.run.why}
}
