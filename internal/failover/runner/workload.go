package runner

import (
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/sys/executable"
	"github.com/edgeraft/edgeraft/raft"
)

// Workload is something other than a command that runs under a lock.
type Workload interface {
	// Start begins one run without waiting for it. The run must end by itself at the time until, on
	// CLOCK_BOOTTIME, even if this process hangs.
	Start(token uint64, until raft.Time) (Process, error)
}

// Process is one run of a command or of a Workload. No method blocks for long.
type Process interface {
	// Allow moves the time at which the run is killed. 0 kills it at once.
	Allow(until raft.Time)
	// Silence makes the present connections of the run end with a reset, and without their unsent data.
	Silence(patience time.Duration) error
	// Signal passes a signal on. SIGTERM asks for an orderly end.
	Signal(syscall.Signal)
	// Progress is called once.
	Progress() <-chan Progress
	// Ended delivers one value, when no process of the run is left and none can start.
	Ended() <-chan Exit
}

// Freezer is a Process that can be fenced without its end.
type Freezer interface {
	// SetFreezing says whether the guard freezes the run in place of the kill, and lets it outlast this process.
	SetFreezing(on bool, held api.Lock)
	Pause() error
	// Resume thaws the run, unless the time of the last Allow has passed.
	Resume() error
	// Disconnect ends the connections of a paused run that its successor may need.
	Disconnect()
}

// Survivor is a run that has outlasted an earlier supervisor.
type Survivor struct {
	Process
	Lock api.Lock
	// KillAt is the time of its last Allow.
	KillAt raft.Time
}

// Kill ends a run that will not be given to Run.
func (s *Survivor) Kill() {
	s.Allow(0)
	for progress := s.Progress(); ; {
		select {
		case <-progress:
		case <-s.Ended():
			return
		}
	}
}

// Progress tells whether a run serves its clients.
type Progress struct {
	Up      bool
	Failing bool   // a part of it is in a crash loop
	Detail  string // what it waits for
	Why     reason.Reason
	// Patient is true if the first health check may take any time to pass.
	Patient bool
	// StopDelayed is true if Detail explains a slow stop. The other fields then have no meaning.
	StopDelayed bool
}

// Exit is the end of a run.
type Exit struct {
	Code int
	Err  error // the cause, if more is known than the code
	// GotSIGTERM is true if the guard of a program has got that signal, and so the program has probably got it too.
	GotSIGTERM bool
	// Final is true if a person has ended the run, so that it must not start again.
	Final bool
	// Restarts counts the restarts of a part that have not helped, in the time Looped before the end. They
	// count as restarts of the whole.
	Restarts int
	Looped   time.Duration
}

func (o Options) startWorkload(token uint64, until raft.Time) (Process, error) {
	if o.Workload != nil {
		return o.Workload.Start(token, until)
	}
	// The guard would turn this error into the exit code of a shell, which only a single run passes on.
	if _, err := executable.Find(o.Command[0]); err != nil && o.Restart {
		return nil, err
	}
	return o.startProgram(token, until)
}
