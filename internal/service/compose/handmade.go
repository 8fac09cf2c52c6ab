package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// HandMade is a container of the project that a person has made, as with `docker compose up -d`.
type HandMade struct {
	ID, Part, State string
	PID             int // 0 unless it runs
	Created         time.Time
	// Described is false for a part that the accepted configuration does not have.
	Described bool
	// Restarts is true while Docker would start it after a kill or at boot.
	Restarts bool
}

// Runs reports whether the container has a process.
func (h HandMade) Runs() bool { return h.PID != 0 }

// Starts reports whether the container runs, or is about to.
func (h HandMade) Starts() bool { return h.Runs() || h.State == "created" }

// WasStarted is false after `docker compose create`.
func (h HandMade) WasStarted() bool { return h.State != "created" }

// Scope returns the name of the container's control group, with Docker's cgroup driver systemd.
func (h HandMade) Scope() string { return "docker-" + h.ID + ".scope" }

// HandMade returns the containers that edgeraft has not made, ordered by their ID.
func (p *Project) HandMade(ctx context.Context) (found []HandMade, err error) {
	all, err := p.projectContainers(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		if !p.stray(c) || (!p.describes(c) && !c.madeFrom(p.spec.Compose)) {
			continue
		}
		d, err := c.details(ctx)
		if errors.Is(err, errNotFound) {
			continue // it was removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		policy := d.HostConfig.RestartPolicy.Name
		found = append(found, HandMade{
			ID: c.ID, Part: c.Labels[labelPart], State: d.State.Status, PID: d.State.Pid, Created: d.Created,
			Described: p.describes(c), Restarts: policy != "" && policy != "no",
		})
	}
	slices.SortFunc(found, func(a, b HandMade) int { return strings.Compare(a.ID, b.ID) })
	return found, nil
}

// Continue takes the place of Start for containers that a person has started. The parts that the person has left out,
// as with `docker compose up -d db`, then wait as after `docker compose stop`. started has the containers that have run
// since the end of the last run, so that only a person can have stopped them.
func (p *Project) Continue(ctx context.Context, started ...string) {
	all, _ := p.containers(ctx) // without an answer, the events since the last start still count
	for _, c := range all {
		switch {
		case c.State != "exited" || p.events.wasDone(c.Labels[labelPart]) || slices.Contains(started, c.ID):
		case p.stray(c): // the person's command found it running, and the end of the last run has stopped it
			p.events.change(c.ID, func(p *eventHistory) { p.stopped = false })
		default:
			p.events.change(c.ID, func(p *eventHistory) { p.leftOut = true })
		}
	}
}

// ErrByHand is the cause with which the context of Yielding ends.
var ErrByHand = errors.New("the containers are being started by hand")

// Yielding returns a context that ends as soon as a person creates or starts a container. A run of Compose that went
// on beside the person's would replace that container, perhaps in the middle of a migration.
func (p *Project) Yielding(ctx context.Context) (yielding context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	since := eventTime(time.Now())
	go func() {
		stream, err := open(ctx, "/events?since="+since+"&"+p.wideFilter("create", "start"))
		if err != nil {
			return // Compose gets no answer either
		}
		defer stream.Close()
		for e := range readEvents(stream) {
			if c := e.container(); p.describes(c) && p.stray(c) && !c.oneOff() {
				cancel(ErrByHand)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// interimName matches the name that Compose gives to a container until it has removed the one that this replaces.
var interimName = lazy.Regexp(`^[0-9a-f]{12}_`)

// RemoveInterim removes what an interrupted run of edgeraft's Compose has left. That of a person would try to start it.
func (p *Project) RemoveInterim(ctx context.Context) error {
	all, err := p.containers(ctx)
	if err != nil {
		return err
	}
	for _, c := range all {
		// The only container of a part may have inherited anonymous volumes.
		doubled := slices.ContainsFunc(all, func(other container) bool { return other.ID != c.ID && other.Labels[labelPart] == c.Labels[labelPart] })
		if p.stray(c) || c.State != "created" || !doubled || !interimName().MatchString(c.name()) {
			continue
		}
		if _, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "rm", c.ID); err != nil {
			return fmt.Errorf("remove the container %s: %w", c.name(), err)
		}
	}
	return nil
}

// EndRestarts leaves the restarts of a container to the supervisor. It does not interrupt the container.
func (h HandMade) EndRestarts(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*engineTimeout)
	defer cancel()
	if _, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "update", "--restart", "no", h.ID); err != nil {
		return fmt.Errorf("end Docker's restarts of the container %s: %w", h.Part, err)
	}
	return nil
}

// ErrUnused is the error of Reread for files from which no container has been made since their last change.
var ErrUnused = errors.New("no container was made from the present files")

// Reread returns the project as its files describe it now, and its configuration. The files must be those from
// which the containers were made: that is root's consent to them.
func (p *Project) Reread(ctx context.Context, made []HandMade) (next *Project, resolved []byte, err error) {
	if !madeSinceChange(p.spec, made) {
		return nil, nil, ErrUnused
	}
	if next, resolved, err = p.reread(ctx); err != nil {
		return nil, nil, err
	}
	accepted, err := service.LoadAccepted(p.spec.Name) // --accept does not restart the supervisor
	if err != nil {
		return nil, nil, err
	}
	if err := next.Unfenced(accepted.Spec.Meant).NotIn(p).Refusal(); err != nil {
		return nil, nil, err
	}
	if err := next.checkMade(ctx, made); err != nil {
		return nil, nil, err
	}
	return next, resolved, nil
}

func (p *Project) reread(ctx context.Context) (next *Project, resolved []byte, err error) {
	spec := p.spec
	if spec.ComposeSum, err = Sum(spec); err != nil {
		return nil, nil, err
	}
	if resolved, err = Resolve(ctx, spec); err != nil {
		return nil, nil, err
	}
	if next, err = New(spec, resolved); err != nil {
		return nil, nil, err
	}
	next.events = p.events
	next.past = p.past
	if next.Name() != p.Name() {
		return nil, nil, fmt.Errorf("%s names the project %s, and not %s", spec.Compose, next.Name(), p.Name())
	}
	return next, resolved, nil
}

// RunsByHand reports whether a person's containers run, and would be adopted with the present files.
func (p *Project) RunsByHand(ctx context.Context) bool {
	made, _ := p.HandMade(ctx) // without an answer, none counts
	return slices.ContainsFunc(made, HandMade.Runs) && p.checkMade(ctx, made) == nil
}

// WithSum returns the project under the checksum of other files.
func (p *Project) WithSum(sum string) *Project {
	other := &Project{spec: p.spec, config: p.config, events: p.events, past: p.past}
	other.spec.ComposeSum = sum
	return other
}

func filesChanged(spec service.Spec) time.Time {
	return lastChange(slices.Concat(Sources(spec), VariableFiles(spec)))
}

func madeSinceChange(spec service.Spec, made []HandMade) bool {
	changed := filesChanged(spec)
	return slices.ContainsFunc(made, func(h HandMade) bool { return h.Created.After(changed) })
}

func (p *Project) checkMade(ctx context.Context, made []HandMade) error {
	var parts []string
	made = slices.DeleteFunc(slices.Clone(made), func(h HandMade) bool { return !slices.Contains(p.Parts(), h.Part) })
	for _, h := range made {
		parts = append(parts, h.Part)
	}
	if !madeSinceChange(p.spec, made) { // also a change while they were read
		return ErrUnused
	}
	changes, err := p.Changes(ctx)
	if err != nil {
		return err
	}
	if len(changes.Unknown) > 0 {
		return errors.New(changes.Unknown.Summary())
	}
	outdated, err := Outdated(ctx, p.spec, parts)
	if err != nil {
		return err
	}
	for _, name := range outdated {
		if !service.Meant(p.spec, name) {
			return fmt.Errorf("the container %s has other options", name)
		}
	}
	return nil
}
