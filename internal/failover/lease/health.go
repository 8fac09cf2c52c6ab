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
	// A program in a crash loop has recovered when it has been healthy for twice as long as its last run, and for at
	// least minRecovery.
	minRecovery = 3 * second
)

// run is the health of one run of the program. Its start resets it, and so does its end.
type run struct {
	began raft.Time
	// up means that the program serves its clients, by the last Progressed.
	up bool
	// hasServed means that the program has been up and healthy at some time in this run. A run without that counts like a
	// failed start.
	hasServed bool
	// partFails means that a part of the program is in a crash loop, by the last Progressed.
	partFails bool
	// healthy means that the program is up, and that its last check has passed, if it has a check.
	healthy bool
	// passedSinceUp means that a check has passed since the program last came up.
	passedSinceUp bool
	// failedChecks counts the failed checks in a row after a check that has passed.
	failedChecks int
	// waitsFor says why the program is not healthy, and why has the code of that reason.
	waitsFor string
	why      reason.Reason
	// stopDelay says why the stop takes long. It replaces any other detail in the report.
	stopDelay StopDelayed
	// killedFor is the reason why the machine has killed the program, or nil.
	killedFor error
	// recoverAt is when the earlier failures of the program cease to count, or 0.
	recoverAt raft.Time
}

// progressed notes whether the program is up, and runs the health check only while it is. Otherwise a restart by the
// package manager would count as a hang.
func (m *Machine) progressed(p Progressed) {
	// A program that waits for a person may never become healthy, and so would stay reported as failing. The report of
	// the crash loop therefore ends here. The same holds if a part has left its crash loop while the program is not up
	// yet.
	loopEnded := m.run.partFails && !p.Up
	waits := loopEnded || p.Why.Cause == api.CauseAwaitsPerson
	if waits && !p.Failing {
		m.policy.failures.looping = false
	}
	m.run = run{began: m.run.began, hasServed: m.run.hasServed, killedFor: m.run.killedFor, up: p.Up, partFails: p.Failing, waitsFor: p.Detail, why: p.Why}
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
		if r.passedSinceUp {
			r.failedChecks++
		}
		return
	}
	if f := m.policy.failures; f.looping && !r.healthy {
		r.recoverAt = m.now + max(2*f.lastRun, minRecovery)
	}
	r.healthy = true
	r.waitsFor = ""
	r.hasServed = true
	r.passedSinceUp = true
	r.failedChecks = 0
}

func (m *Machine) hung(err error) {
	m.log("the program is killed, as the check failed %d times: %v", CheckFailures, err)
	m.run.killedFor = fmt.Errorf("the health check failed: %w", err)
	m.kill()
}

// report tells the agent of a change in the state of the program.
func (m *Machine) report() {
	r := m.currentReport()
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

// noteRecovery tells the standbys when the program runs again after it has failed. The cause may have been a shared
// one, and a standby that has failed for it is then ready again.
func (m *Machine) noteRecovery(r Report) {
	switch {
	case r.State == api.ServiceFailing:
		m.holding.reportedFailing = true
	case r.State == api.ServiceRunning && m.holding.reportedFailing:
		m.holding.reportedFailing = false
		m.do(Recovered{Token: r.Token})
	}
}

// currentReport returns the state of the program. The first case that fits wins.
func (m *Machine) currentReport() Report {
	f := m.policy.failures
	token := m.holding.lock.Token
	switch {
	case m.state == Waiting:
		return f.orElse(Report{State: api.ProgramStandby})
	case m.state == HandingOver && m.holding.handover.step == sending:
		return f.orElse(Report{api.ServiceStopping, "it sends the last changes of its data", token, reason.Reason{}})
	case m.state >= HandingOver:
		return m.reported
	case m.state == Paused:
		return Report{api.ServicePaused, "it waits for the renewal of its lease", token, reason.Reason{}}
	case m.holding.leaving:
		return Report{api.ServiceStopping, m.run.waitsFor, token, m.run.why}
	case m.run.partFails:
		return Report{api.ServiceFailing, m.run.waitsFor, token, m.run.why}
	case f.looping:
		return Report{api.ServiceFailing, f.last, token, f.why}
	// A single failed check raises no alarm.
	case m.run.failedChecks > 1:
		return Report{api.ServiceFailing, m.run.waitsFor, token, m.run.why}
	case m.run.healthy:
		return Report{api.ServiceRunning, "", token, reason.Reason{}}
	case m.state == Backoff:
		return Report{api.ServiceStarting, f.last, token, f.why}
	}
	return Report{api.ServiceStarting, m.run.waitsFor, token, m.run.why}
}
