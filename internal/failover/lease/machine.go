package lease

import (
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	second = raft.Time(1000)
	minute = 60 * second
	// Forever is a time that never passes.
	Forever = raft.Time(1 << 62)
	// RetryAfter is the shortest time between the starts of two calls if the first one failed.
	RetryAfter = second / 2
)

// These errors can appear in Finish.
var (
	ErrNotAcquired = errors.New("the lock was not acquired")
	ErrLost        = errors.New("the lock was lost, and the program was stopped")
	ErrMoved       = errors.New("the lock goes to another device")
)

// Config describes the program.
type Config struct {
	Name string
	// Wait is the limit of the wait for the lock, or Forever.
	Wait raft.Time
	// StopTimeout is the time between SIGTERM and SIGKILL while the device keeps the lock.
	StopTimeout raft.Time
	// Restart starts the program again after its end, and after a loss of the lock.
	Restart bool
	// Job marks a cron job. The end of its run is recorded, and a run that has lost the lock is repeated.
	Job bool
	// Checked says that the program has a health check.
	Checked bool
	// Data says that the program has replicated folders.
	Data bool
	// Pins says that the lock may be pinned.
	Pins bool
	// SureKill says that Kill cannot fail, so the watchdog need not back it up.
	SureKill bool
}

// State is the state of a Machine.
type State uint8

// From Confirming to Releasing, the device has a token.
const (
	Waiting     State = iota // The device waits for the lock.
	Confirming               // The device waits for the first renewal.
	Preparing                // The data is put in place.
	Starting                 // The virtual IP is added, and the program is started.
	Running                  // The program has been started.
	Paused                   // The program is frozen until a renewal succeeds.
	Backoff                  // The program waits for its restart.
	Stopping                 // The program has got SIGTERM.
	Killing                  // The program has got SIGKILL.
	HandingOver              // The data leaves the device.
	Releasing                // The lock is freed.
	Done                     // Finish has been returned.
)

var stateNames = [...]string{
	"waiting", "confirming", "preparing", "starting", "running", "paused", "backoff", "stopping", "killing", "handing over", "releasing", "done",
}

func (s State) String() string { return stateNames[s] }

// hasProcess reports whether a process of the program may exist, and can be signalled.
func (s State) hasProcess() bool { return s == Running || s == Paused || s == Stopping || s == Killing }

// Machine decides for one program under one lock. It is not safe for concurrent use.
type Machine struct {
	cfg   Config
	state State
	// due is when the present state times out, or 0. Entering a state clears it.
	due raft.Time
	// stopped is the cause of the event Stop, or nil. Nothing clears it.
	stopped error

	policy restartPolicy
	pin    pin
	// wait is valid in the state Waiting.
	wait wait
	// holding is valid from Confirming to Releasing.
	holding holding
	// run is valid from Running until the event Exited.
	run run

	// hasStatus means that the service manager has got a status line.
	hasStatus bool
	reported  Report

	// These fields belong to the step that is under way.
	now                raft.Time
	commands, requests []Action
}

// New returns a Machine in the state Waiting.
func New(cfg Config) *Machine { return &Machine{cfg: cfg, policy: newRestartPolicy()} }

// State returns the present state.
func (m *Machine) State() State { return m.state }

// Step takes an event, and returns what the driver has to do.
func (m *Machine) Step(now raft.Time, e Event) []Action {
	if m.state == Done {
		return nil
	}
	m.now = now
	m.commands = nil
	m.requests = nil
	m.handle(e)
	// Every event also tells the time, so a late event still stops a program whose lease has ended.
	if m.holds() {
		m.followTenure()
		m.expireTimers()
	}
	if m.passed(&m.due) {
		m.timeOut()
	}
	if m.state == HandingOver {
		m.continueHandover()
	}
	// The watchdog and the report come last, because they follow from the state that the step has reached.
	m.setWatchdog()
	m.report()
	return slices.Concat(m.commands, m.requests)
}

// Next returns the time of the next Tick, or 0 if none is needed.
func (m *Machine) Next() raft.Time {
	next := m.due
	if m.holds() {
		next = earliest(next, m.nextWhileHolding())
	}
	return next
}

func (m *Machine) handle(e Event) {
	switch e := e.(type) {
	case Begin:
		m.begin(e)
	case Stop:
		m.stop(e.Cause)
	case Surveyed:
		m.surveyed(e)
	case Acquired:
		m.acquired(e)
	case OwnerShown:
		m.ownerShown()
	case Beat:
		m.beat()
	case Hurry:
		m.hurry()
	case Renewed:
		m.renewed(e)
	case Pinned:
		m.pinned(e.Reply)
	case PinChanged:
		m.pinChanged(e.Err)
	case Prepared:
		m.prepared(e)
	case Started:
		m.started(e.Err)
	case Progressed:
		m.progressed(e)
	case StopDelayed:
		m.run.stopDelay = e
	case Checked:
		m.checked(e.Err)
	case Hung:
		m.hung(e.Err)
	case AddressFailed:
		m.addressFailed(e.Err)
	case FreezeFailed:
		m.freezeFailed(e.Err)
	case Approached:
		m.approached(e.Near)
	case Exited:
		m.exited(e)
	case Assessed:
		m.assessed(e.Fit)
	case RevisionRead:
		m.revisionRead(e.Revision)
	case Sent:
		m.sent()
	case Recorded:
		m.release(e.Err)
	case Released:
		m.released(e.Err)
	}
}

func (m *Machine) begin(e Begin) {
	m.pin.stored = e.Pinned
	if e.Survivor.Token != 0 {
		m.adoptSurvivor(e.Survivor, e.KillAt)
		return
	}
	m.startWaiting()
}

// timeOut handles the end of the time that the present state was given.
func (m *Machine) timeOut() {
	switch m.state {
	case Waiting:
		m.attempt()
	case Backoff:
		m.prepare()
	case Stopping:
		m.log("the program has not ended in time, and is killed; --stop-timeout gives it longer")
		m.kill()
	case Killing:
		m.do(KillUnguarded{})
	case HandingOver:
		// Each step resets the watchdog, so a long handover needs regular steps.
		m.due = m.now + RetryAfter
	}
}

func (m *Machine) stop(cause error) {
	m.stopped = cause
	if m.state == Waiting {
		m.stopWaiting()
		return
	}
	m.holding.leaving = true
}

// holds reports whether the device has a token, and has not begun to release it.
func (m *Machine) holds() bool { return m.state >= Confirming && m.state <= HandingOver }

func (m *Machine) enter(s State) {
	m.state = s
	m.due = 0
}

func (m *Machine) finish(code int, err error) {
	m.enter(Done)
	m.ask(Finish{Code: code, Err: err})
}

// do adds a command to the step.
func (m *Machine) do(a Action) { m.commands = append(m.commands, a) }

// ask adds an action that may block. Such actions follow all commands of the step, so that they delay no command.
func (m *Machine) ask(a Action) { m.requests = append(m.requests, a) }

func (m *Machine) log(format string, args ...any) { m.do(Log{fmt.Sprintf(format, args...)}) }

func (m *Machine) status(format string, args ...any) {
	m.hasStatus = true
	m.do(Status{fmt.Sprintf(format, args...)})
}

// passed reports whether a timer has expired, and then clears it. A timer of 0 is off.
func (m *Machine) passed(timer *raft.Time) bool {
	if *timer == 0 || m.now < *timer {
		return false
	}
	*timer = 0
	return true
}

// earliest returns the earliest of some timers, or 0 if all are off.
func earliest(timers ...raft.Time) (first raft.Time) {
	for _, t := range timers {
		if t != 0 && (first == 0 || t < first) {
			first = t
		}
	}
	return first
}
