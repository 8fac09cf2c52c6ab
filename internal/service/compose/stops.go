package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// stopTime is how long after its beginning a command may still stop containers.
const stopTime = time.Minute

// ErrStopped is the error of a start that has given way to a person's stop.
var ErrStopped = errors.New("the containers are being stopped by hand")

// stops remembers which parts a person has stopped, and not started since. The news of both may come in any order, so
// it compares their times. It is safe for concurrent use.
type stops struct {
	mu               sync.Mutex
	stopped, started map[string]time.Time
	// lastStart is that of any part by a person.
	lastStart time.Time
	// ownUntil is the end of edgeraft's last start of containers. Such a start undoes no stop.
	ownUntil time.Time
	// interrupt ends the present one, or is nil.
	interrupt context.CancelCauseFunc
}

func (s *stops) noteStop(at time.Time, parts ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = withLater(s.stopped, at, parts)
	if s.interrupt != nil && len(parts) > 0 {
		s.interrupt(ErrStopped)
	}
}

func (s *stops) noteStart(at time.Time, parts ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addStart(at, parts...)
}

// addStart is called with mu held.
func (s *stops) addStart(at time.Time, parts ...string) {
	s.started = withLater(s.started, at, parts)
	if len(parts) > 0 && at.After(s.lastStart) {
		s.lastStart = at
	}
}

func withLater(times map[string]time.Time, at time.Time, parts []string) map[string]time.Time {
	if times == nil {
		times = map[string]time.Time{}
	}
	for _, name := range parts {
		if at.After(times[name]) {
			times[name] = at
		}
	}
	return times
}

// noteStartEvent covers the starts that are not heard, such as that of `docker compose up`.
func (s *stops) noteStartEvent(at time.Time, part string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.interrupt == nil && at.After(s.ownUntil) {
		s.addStart(at, part)
	}
}

// of returns when a part was stopped, or the zero time.
func (s *stops) of(part string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started[part].After(s.stopped[part]) {
		return time.Time{}
	}
	return s.stopped[part]
}

// expire forgets the stop of a part that is to run, unless that command may still be at work.
func (s *stops) expire(part string) { s.noteStart(time.Now().Add(-stopTime), part) }

// settled returns the instant before which all stops have done their work. If a part still runs, they did not apply to
// it. That happens to a part of another profile.
func (s *stops) settled() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.MaxFunc([]time.Time{s.lastStart, time.Now().Add(-stopTime)}, time.Time.Compare)
}

// ownStart returns a context that ends with ErrStopped at the next stop. The caller calls done after its start.
func (s *stops) ownStart(ctx context.Context) (starting context.Context, done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	starting, cancel := context.WithCancelCause(ctx)
	s.interrupt = cancel
	return starting, func() {
		cancel(nil)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.interrupt = nil
		s.ownUntil = time.Now()
	}
}

// NoteStop leaves out the jobs that other parts await, which run only for the sake of those.
func (p *Project) NoteStop(at time.Time, parts ...string) {
	p.events.stops.noteStop(at, slices.DeleteFunc(slices.Clone(parts), func(name string) bool { return !p.standsAlone(name) })...)
}

func (p *Project) standsAlone(name string) bool {
	part, known := p.config.Services[name]
	return known && !part.idle() && !p.awaited(name)
}

// ForgetStops has the effect of a start of all parts at an instant.
func (p *Project) ForgetStops(at time.Time) { p.events.stops.noteStart(at, p.Parts()...) }

// Stopped has the parts that a person has stopped, and not started since.
type Stopped struct {
	Parts []string
	At    time.Time // of the last stop
	// Whole is true if no other part can run without these.
	Whole bool
	// Lasts is true if a plain device would not start one of them at a boot.
	Lasts bool
}

// Stopped returns no Parts unless a person has stopped some.
func (p *Project) Stopped() (s Stopped) {
	for _, name := range p.Parts() {
		at := p.events.stops.of(name)
		if at.IsZero() || !p.standsAlone(name) {
			continue
		}
		s.Parts = append(s.Parts, name)
		s.Lasts = s.Lasts || !policyOf(p.config.Services[name].Labels).AtBoot
		if at.After(s.At) {
			s.At = at
		}
	}
	s.Whole = len(p.runnable(s.Parts)) == 0
	return s
}

// stopLate stops the containers whose start by edgeraft was under way, so that a person's stop has come too early.
func (p *Project) stopLate(ctx context.Context) error {
	if len(p.Stopped().Parts) == 0 {
		return nil
	}
	all, err := p.observe(ctx) // dockerd describes a container only after its start
	if err != nil {
		return err
	}
	for _, s := range all {
		if !s.escapedStop() {
			continue
		}
		if err := p.onContainer(ctx, "stop", s.container); err != nil {
			return err
		}
	}
	return nil
}

// launch carries out `docker start` or `docker restart`, unless a person has just stopped the part.
func (p *Project) launch(ctx context.Context, verb string, c container) error {
	_, done := p.events.stops.ownStart(ctx)
	defer done()
	name := c.Labels[labelPart]
	p.events.stops.expire(name)
	if !p.events.stops.of(name).IsZero() {
		return nil
	}
	if err := p.onContainer(ctx, verb, c); err != nil {
		return err
	}
	return p.stopLate(ctx)
}

func (p *Project) onContainer(ctx context.Context, verb string, c container) error {
	name := c.Labels[labelPart]
	ctx, cancel := context.WithTimeout(ctx, time.Minute+p.config.Services[name].grace())
	defer cancel()
	if _, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, verb, c.ID); err != nil {
		return fmt.Errorf("%s the container %s: %w", verb, name, err)
	}
	return nil
}

// stoppedAfterEnd reports whether a command has found the container ended, or was about to stop it when it ended.
func (s observation) stoppedAfterEnd() bool {
	return s.exited() && !s.stopTyped.IsZero() && s.details.State.FinishedAt.Before(s.stopTyped.Add(stopTime))
}

// escapedStop reports whether the container runs because it has started after the command that was to stop it.
func (s observation) escapedStop() bool {
	return !s.stopTyped.IsZero() && s.details.State.Pid != 0 && !s.details.State.StartedAt.Before(s.stopTyped)
}
