package compose

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/execwatch"
)

// dockerd keeps no trace of the stop of a container that has ended. On a plain device that container would stay down, or
// would be "restarting" and so get the stop. Here it may be about to start again, under the restore of a person who
// believes it stopped. The only evidence is the command itself. An idle container under the labels of a part would get
// the stop as well, but `docker compose ps` would show that part as running, and `exec` would enter the wrong container.

const (
	// stopTime is how long after its beginning a command may still stop containers.
	stopTime = time.Minute
	// maxStopLines limits the commands that wait for an answer of dockerd.
	maxStopLines = 64
)

// ErrStopped is the error of a start that has given way to a person's stop.
var ErrStopped = errors.New("a person stops the containers")

// StopListener hears the commands that stop containers on this device.
type StopListener struct{ *execwatch.Watcher }

// ListenForStops returns a listener that the caller must close.
func ListenForStops() (StopListener, error) {
	watcher, err := execwatch.Open()
	if err != nil {
		return StopListener{}, fmt.Errorf("listen for docker stop: %w", err)
	}
	l := StopListener{watcher}
	l.Renew()
	return l, nil
}

// Renew follows an upgrade of Docker's packages.
func (l StopListener) Renew() {
	for _, program := range []string{"docker", "docker-compose"} {
		if path, err := exec.LookPath(program); err == nil {
			_ = l.Add(path) // the next call repeats it
		}
	}
}

// Lines returns the commands of those who may use Docker. The channel ends with the listener.
func (l StopListener) Lines() <-chan StopLine {
	lines := make(chan StopLine, maxStopLines)
	go func() {
		defer close(lines)
		for {
			process, err := l.Next()
			if err != nil {
				return
			}
			if line, stops := parseStopLine(process); stops && mayUseDocker(process) {
				lines <- line
			}
		}
	}()
	return lines
}

func mayUseDocker(process execwatch.Process) bool {
	socket, err := os.Stat(engineSocket)
	return err == nil && process.MayWrite(socket)
}

// Stop is a person's command to stop some or all parts.
type Stop struct {
	At time.Time
	// Lasts is true if a plain device would not start one of these parts at a boot.
	Lasts bool
}

// stops remembers those commands. It is safe for concurrent use.
type stops struct {
	mu     sync.Mutex
	ofPart map[string]time.Time
	// open is the last one, until a container starts or TakeStop returns it.
	open Stop
	// interrupt ends edgeraft's own start, or is nil.
	interrupt context.CancelCauseFunc
}

// NoteStop reports whether a command stops a part of this project.
func (p *Project) NoteStop(ctx context.Context, line StopLine) bool {
	var all []container
	if !line.compose { // the command waits as well for a dockerd that starts
		listed, _ := getWithin[[]container](ctx, stopTime, "/containers/json?all=true&"+p.filter()) // without an answer, it has failed
		all = p.described(listed)
	}
	parts := p.stoppedParts(line, all)
	if len(parts) == 0 {
		return false
	}
	stop := Stop{At: line.process.Seen}
	for _, name := range parts {
		stop.Lasts = stop.Lasts || !policyOf(p.config.Services[name].Labels).AtBoot
	}
	p.events.stops.note(stop, parts)
	return true
}

func (s *stops) note(stop Stop, parts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ofPart == nil {
		s.ofPart = map[string]time.Time{}
	}
	for _, name := range parts {
		s.ofPart[name] = stop.At
	}
	stop.Lasts = stop.Lasts || s.open.Lasts
	s.open = stop
	if s.interrupt != nil {
		s.interrupt(ErrStopped)
	}
}

func (s *stops) of(part string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ofPart[part]
}

func (s *stops) noteStart(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.After(s.open.At) {
		s.open = Stop{}
	}
}

// TakeStop returns a command only once, and only while it may be at work. A run has seen the effect of an older one.
func (p *Project) TakeStop() (stop Stop, found bool) {
	s := &p.events.stops
	s.mu.Lock()
	defer s.mu.Unlock()
	stop = s.open
	s.open = Stop{}
	return stop, stop.atWork()
}

func (s Stop) atWork() bool { return time.Since(s.At) < stopTime }

// until returns a context that ends with ErrStopped at a command that TakeStop has not returned.
func (s *stops) until(ctx context.Context) (limited context.Context, release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	limited, cancel := context.WithCancelCause(ctx)
	s.interrupt = cancel
	if s.open.atWork() {
		cancel(ErrStopped)
	}
	return limited, func() { cancel(nil) }
}

// stoppedAfterEnd reports whether a command has found the container ended, or was about to stop it when it ended.
func (s sighting) stoppedAfterEnd() bool {
	state := s.details.State
	return s.exited() && s.stopTyped.After(state.StartedAt) && state.FinishedAt.Before(s.stopTyped.Add(stopTime))
}
