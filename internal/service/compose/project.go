package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// startTimeout includes the health checks that one container of the project awaits of another.
	startTimeout = 10 * time.Minute
	// A start that fails for a container that may still come up is repeated after retryPause, for retryTime.
	retryPause = time.Second
	retryTime  = 2 * time.Minute
	// defaultGrace is Compose's default of stop_grace_period.
	defaultGrace = 10 * time.Second
	// A command is given up when dockerd has not answered maxSilent questions in a row.
	maxSilent = 2
)

// Project is a Compose project. It implements service.Resource.
type Project struct {
	spec   service.Spec
	config config
	// dockerRoot is the folder of dockerd, or "" before the first inspection.
	dockerRoot      string
	containerdStore bool // is known with dockerRoot
	events          *events
	past            func() Past // or nil
}

// New returns the project with a configuration from Resolve. Its methods that change containers need
// that configuration in service.ComposeFile.
func New(spec service.Spec, resolved []byte) (*Project, error) {
	p := &Project{spec: spec, events: &events{since: time.Now()}}
	if err := json.Unmarshal([]byte(unescape(string(resolved))), &p.config); err != nil {
		return nil, fmt.Errorf("read the Compose configuration of %s: %w", spec.Name, err)
	}
	tree, err := decodeTree(resolved)
	if err != nil {
		return nil, err
	}
	p.config.declareModeNetworks()
	p.config.unfenced.collect(tree, "", "")
	return p, nil
}

// Load returns the accepted project of a service.
func Load(spec service.Spec) (*Project, error) {
	resolved, err := smallfile.Read(service.ComposeFile(spec.Name), maxAcceptedBytes)
	if err != nil {
		return nil, fmt.Errorf("read the Compose configuration of %s: %w", spec.Name, err)
	}
	return New(spec, resolved)
}

// Spec returns the definition of the project's service.
func (p *Project) Spec() service.Spec { return p.spec }

// Name returns the name of the project in Docker.
func (p *Project) Name() string { return p.config.Name }

// Parts returns the names of the services of the project, in the sense of Compose.
func (p *Project) Parts() []string { return slices.Sorted(maps.Keys(p.config.Services)) }

// Start implements service.Resource.
func (p *Project) Start(ctx context.Context) error {
	if err := p.restoreNames(ctx); err != nil {
		return err
	}
	_, kept, err := p.startImages(ctx)
	if err != nil {
		return err
	}
	if kept {
		return p.startKept(ctx)
	}
	return p.start(ctx, startTimeout, "--detach")
}

// start returns ErrStopped if a person has stopped a part, or does so meanwhile. The other parts are then postponed.
func (p *Project) start(ctx context.Context, limit time.Duration, flags ...string) error {
	p.events.forget()
	starting, done := p.events.stops.ownStart(ctx)
	defer done()
	if len(p.Stopped().Parts) == 0 {
		err := p.upWithRetries(starting, limit, flags...)
		if !errors.Is(context.Cause(starting), ErrStopped) {
			return err
		}
	}
	if err := p.stopLate(ctx); err != nil {
		return err
	}
	p.Postpone(ctx)
	return ErrStopped
}

func (p *Project) upWithRetries(ctx context.Context, limit time.Duration, flags ...string) error {
	var wasHealthy bool
	for began := time.Now(); ; {
		err := p.up(ctx, limit, flags...)
		if err == nil {
			return nil
		}
		if time.Since(began) >= retryTime {
			return err
		}
		all, _ := p.observe(ctx) // without an answer, no container gives hope
		if slices.ContainsFunc(all, p.aborted) {
			return err
		}
		if !slices.ContainsFunc(all, func(s observation) bool { return s.mayComeUp(began) }) {
			// A container may have become healthy just after Compose gave up on it.
			if wasHealthy || !slices.ContainsFunc(all, observation.healthy) {
				return err
			}
			wasHealthy = true
		}
		if !clock.Sleep(ctx, retryPause) {
			return err
		}
	}
}

// aborted reports whether a migration has failed that must not be repeated.
func (p *Project) aborted(s observation) bool {
	phase, _ := p.phase(s)
	return phase == service.Aborted
}

// mayComeUp reports whether a container is slow, or waits for another one by ending. Compose gives up on both
// if a third one depends on their health.
func (s observation) mayComeUp(began time.Time) bool {
	state := s.details.State
	if s.exited() {
		return s.policy().Restarts && state.Health.Status != "" && state.StartedAt.After(began)
	}
	return state.Status == "running" && state.Health.Status == "unhealthy"
}

func (s observation) healthy() bool { return s.details.State.Health.Status == "healthy" }

// restartWithGuests also restarts the containers that use the network of this one, which ends with it.
// It may have ended even if the restart reports an error.
func (p *Project) restartWithGuests(ctx context.Context, c container, all []observation) error {
	errs := []error{p.restart(ctx, c)}
	for _, s := range all {
		if s.alive() && p.config.Services[s.Labels[labelPart]].NetworkMode == "service:"+c.Labels[labelPart] {
			errs = append(errs, p.restart(ctx, s.container))
		}
	}
	return errors.Join(errs...)
}

// restart starts one container again, whether it runs or not.
func (p *Project) restart(ctx context.Context, c container) error {
	defer p.events.note(c.ID, actionRestarted, "")
	return p.launch(ctx, "restart", c)
}

// grace returns the time that a part gets for its stop.
func (p part) grace() time.Duration {
	grace, _ := time.ParseDuration(p.StopGrace) // 0 if it is not set
	return max(grace, defaultGrace)
}

// Stop implements service.Resource. Compose stops the containers in the order of their dependencies.
func (p *Project) Stop(ctx context.Context) error {
	all, err := p.containers(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, container.alive) {
		return nil
	}
	limit := time.Minute
	for _, part := range p.config.Services {
		limit += part.grace()
	}
	_, err = p.compose(ctx, limit, "stop")
	return err
}

// Logs implements service.Resource.
func (p *Project) Logs(ctx context.Context, lines int) ([]byte, error) {
	return p.compose(ctx, time.Minute, "logs", "--timestamps", "--tail", strconv.Itoa(lines))
}
