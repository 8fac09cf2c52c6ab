package supervisor

import (
	"cmp"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	// The pause before the restart of a part is that of its policy, up to maxDelay. While the part keeps ending
	// within steadyRun, the pause is at least a backoff that doubles from firstBackoff to maxBackoff. In a crash
	// loop that is endured, it goes on to maxDelay.
	maxDelay     = time.Minute
	firstBackoff = 100 * time.Millisecond
	maxBackoff   = 5 * time.Second
	// plainDelay is the pause for a part without a policy.
	plainDelay = time.Second
	// steadyRun is the time after which a start has succeeded, as in Docker.
	steadyRun = 10 * time.Second
	// A part that has run for soundRun has no earlier failures.
	soundRun = 10 * time.Minute
	// The whole service restarts when a part ends after restartsAlone restarts, and minLoop after its first end.
	restartsAlone = 3
	minLoop       = 10 * time.Second
	// A part that has ended again and again has recovered after twice its last run, and after minRecovery.
	minRecovery = 3 * time.Second
	// haltGrace lets a script stop a unit and start it again without a failover. upgradeGrace does the
	// same for a package upgrade, and backupGrace for a container.
	haltGrace    = time.Second
	upgradeGrace = 10 * time.Minute
	backupGrace  = time.Hour
)

// standing is what a part means for the state of its service, in which the highest one counts.
type standing int

const (
	serving standing = iota
	starting
	failing
)

// action is what the supervisor has to do about a part.
type action int

const (
	leave action = iota
	restartPart
	restartService // the part cannot be restarted alone
	escalate       // restart the service, because restarts of the part have not helped
	handOver
)

// verdict is the result of one look at a part.
type verdict struct {
	action   action
	standing standing
	detail   string
}

// circumstances has the circumstances of one look at a part.
type circumstances struct {
	now time.Time
	// settling: the service has just started, and has several parts. One may wait for another by ending.
	settling         bool
	packagesChanging func() bool
	// futile reports whether a restart of the whole service would only interrupt the parts that work.
	futile func() bool
	// resumed is the end of the last pause of the service, in which the health checks of containers have failed.
	resumed time.Time
	// waits: a part that a person has stopped waits for that person, with --on-stop wait.
	waits bool
	// attended: another part waits for a person, and this one may need it.
	attended bool
}

// awaitsPerson reports whether a part stays as it is until a person starts it.
func (m circumstances) awaitsPerson(phase service.Phase) bool {
	return phase == service.Suspended || phase == service.Removed || phase == service.Aborted || (phase == service.Halted && m.waits)
}

// reasonOf returns the reason for the verdict on a part.
func (m circumstances) reasonOf(p *part) reason.Reason {
	if m.awaitsPerson(p.phase) && !p.upgrade {
		return reason.Reason{Cause: api.CauseAwaitsPerson}
	}
	return reason.Reason{}
}

// part is the history of one unit or container in one run of its service. It reads no clock and does no I/O.
type part struct {
	phase      service.Phase
	phaseSince time.Time
	firstWords string    // the detail of the first look in this phase
	upSince    time.Time // zero if it has not been up since its last start
	startSince time.Time // zero if it has been up since it last changed
	upgrade    bool      // it was halted while packages changed
	wasUp      bool
	why        reason.Reason // at the last look that was not presumed

	due       time.Time // of its restart; zero unless it waits for one
	resting   bool      // between two rounds of a program that works in rounds
	proven    bool      // it has had a steady run
	ends      int       // since loopSince
	loopSince time.Time
	backoff   time.Duration
	endured   bool // its crash loop does not restart the service
	lastRun   time.Duration
	trouble   standing // from its last end until it has recovered
	cause     string   // of its last end
}

func newPart(now time.Time) *part {
	return &part{phase: service.Changing, phaseSince: now, startSince: now}
}

// judge decides about a part, and expects that the action is carried out.
func (p *part) judge(c service.Condition, m circumstances) verdict {
	if c.Phase != p.phase {
		p.enter(c.Phase, m.now)
		p.firstWords = c.Detail
	}
	lasted := m.now.Sub(p.phaseSince)
	switch c.Phase {
	case service.Up, service.Done:
		return p.judgeUp(m.now)
	case service.Ended:
		return p.judgeEnd(c, m)
	case service.Unhealthy:
		migrates := c.ByHand && !p.wasUp
		if !migrates && m.now.Sub(p.startSince) >= startGrace && m.now.Sub(m.resumed) >= startGrace {
			return p.judgeEnd(c, m)
		}
	case service.Interrupted:
		if lasted >= haltGrace {
			return p.restart(c, m.now)
		}
	case service.Suspended:
		if lasted >= backupGrace && !m.waits {
			return p.restart(c, m.now)
		}
	case service.Aborted:
		if lasted >= haltGrace { // the news that a person has stopped it may come late
			return verdict{leave, failing, p.firstWords}
		}
	case service.Halted:
		return p.judgeHalt(c, m)
	case service.Failed:
		if lasted >= haltGrace { // the news that a person has stopped it may come late
			return verdict{restartService, failing, c.Detail}
		}
	}
	return p.wait(c)
}

func (p *part) enter(phase service.Phase, now time.Time) {
	if !p.due.IsZero() && !p.resting && (phase == service.Suspended || phase == service.Removed) {
		p.ends-- // it had not ended by itself
	}
	if phase == service.Changing && p.startSince.IsZero() {
		p.startSince = now
	}
	p.phase = phase
	p.phaseSince = now
	p.due = time.Time{}
	p.resting = false
	p.upgrade = false
}

func (p *part) wait(c service.Condition) verdict {
	if p.resting {
		return verdict{}
	}
	if p.trouble == failing && (c.Phase == service.Suspended || c.Phase == service.Removed) { // its crash loop has ended with the stop
		return verdict{leave, failing, c.Detail}
	}
	if p.trouble == failing {
		return verdict{leave, failing, p.cause}
	}
	return verdict{leave, starting, c.Detail}
}

func (p *part) restart(c service.Condition, now time.Time) verdict {
	v := p.wait(c)
	v.action = restartPart
	v.detail = cmp.Or(v.detail, c.Detail)
	p.enter(service.Changing, now)
	p.startSince = now
	p.upSince = time.Time{}
	return v
}

func (p *part) judgeUp(now time.Time) verdict {
	p.startSince = time.Time{}
	p.wasUp = true
	if p.upSince.IsZero() {
		p.upSince = now
	}
	if now.Sub(p.upSince) >= max(2*min(p.lastRun, steadyRun), minRecovery) {
		p.trouble = serving
	}
	if p.trouble == serving {
		return verdict{}
	}
	return verdict{leave, p.trouble, p.cause}
}

// judgeHalt starts a unit again after a package upgrade, which does not do so if the unit is not enabled.
func (p *part) judgeHalt(c service.Condition, m circumstances) verdict {
	grace := haltGrace
	// A person may install a package between stop and start.
	byPerson := m.waits && !p.upgrade && (m.now.After(p.phaseSince) || !m.packagesChanging())
	if byPerson {
		return verdict{leave, starting, c.Detail + ", and " + service.WaitsFor + "systemctl start`"}
	}
	if m.packagesChanging() {
		p.upgrade = true
		grace = upgradeGrace
	} else if p.upgrade {
		return p.restart(c, m.now)
	}
	if m.now.Sub(p.phaseSince) >= grace && !m.waits {
		return verdict{handOver, starting, c.Detail}
	}
	return p.wait(c)
}

func (p *part) judgeEnd(c service.Condition, m circumstances) verdict {
	if p.due.IsZero() {
		p.noteEnd(c, m)
		if !p.excused(c, m) && p.ends > restartsAlone && m.now.Sub(p.loopSince) >= minLoop {
			if p.endured = m.futile(); !p.endured {
				return verdict{escalate, failing, p.cause}
			}
			p.trouble = failing
		}
	}
	c.Detail = p.cause
	if m.now.Before(p.due) {
		return p.wait(c)
	}
	return p.restart(c, m.now)
}

// excused reports whether a part may have ended because another one is not up yet. Without edgeraft, only a
// part with a policy could work that way, unless a person has stopped the other one.
func (p *part) excused(c service.Condition, m circumstances) bool {
	return m.attended || (m.settling && !p.proven && c.Phase == service.Ended && c.Policy.Restarts)
}

func (p *part) noteEnd(c service.Condition, m circumstances) {
	p.lastRun = 0
	if !p.upSince.IsZero() {
		p.lastRun = m.now.Sub(p.upSince)
	}
	p.upSince = time.Time{}
	// Some programs do one round of work, end, and leave the next one to their policy.
	if p.resting = c.Clean && c.Policy.Always && (p.lastRun >= minRecovery || c.Policy.Delay >= steadyRun); p.resting {
		p.ends = 0
		p.trouble = serving
		p.cause = c.Detail
		p.due = m.now.Add(c.Policy.Delay)
		return
	}
	steady := p.lastRun >= steadyRun
	// A clean end after a steady run is how many programs restart themselves.
	if p.lastRun >= soundRun || (steady && (c.Clean || !p.proven)) {
		p.ends = 0
	}
	if p.ends == 0 {
		p.loopSince = m.now
		p.endured = false
	}
	if steady {
		p.proven = true
		p.backoff = 0
	}
	p.ends++
	p.cause = c.Detail
	p.backoff = min(max(2*p.backoff, firstBackoff), maxDelay)
	if !p.endured {
		p.backoff = min(p.backoff, maxBackoff)
	}
	delay := plainDelay
	if c.Policy.Restarts {
		delay = min(c.Policy.Delay, maxDelay)
	}
	p.due = m.now.Add(max(delay, p.backoff))
	switch {
	case p.excused(c, m):
		p.trouble = starting
	case c.Phase == service.Unhealthy || (p.ends > 1 && !steady):
		p.trouble = failing
	default:
		p.trouble = serving
	}
}
