package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// startTimeout includes the health checks that one container of the project awaits of another.
	startTimeout = 10 * time.Minute
	// defaultGrace is Compose's default of stop_grace_period.
	defaultGrace = 10 * time.Second
	// A command is given up when dockerd has not answered maxSilent questions in a row.
	maxSilent = 2
)

// Project is a Compose project. It implements service.Resource.
type Project struct {
	spec   service.Spec
	config config
}

// New returns the project with a configuration from Resolve. Its methods that change containers need
// that configuration in service.ComposeFile.
func New(spec service.Spec, resolved []byte) (*Project, error) {
	p := &Project{spec: spec}
	if err := json.Unmarshal(resolved, &p.config); err != nil {
		return nil, fmt.Errorf("read the Compose configuration of %s: %w", spec.Name, err)
	}
	return p, nil
}

// Load returns the accepted project of a service.
func Load(spec service.Spec) (*Project, error) {
	resolved, err := smallfile.Read(service.ComposeFile(spec.Name), 2*maxConfigBytes)
	if err != nil {
		return nil, fmt.Errorf("read the Compose configuration of %s: %w", spec.Name, err)
	}
	return New(spec, resolved)
}

// Name returns the name of the project in Docker.
func (p *Project) Name() string { return p.config.Name }

func (p *Project) parts() []string { return slices.Sorted(maps.Keys(p.config.Services)) }

// compose runs Compose on the accepted configuration. The user's .env must have no say, because it may
// lie in a replicated folder.
func (p *Project) compose(ctx context.Context, limit time.Duration, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	go func() { giveUp(awaitSilence(ctx)) }()
	output, err := command.Combined(ctx, "docker", append([]string{
		"--host", "unix://" + engineSocket, "compose", "--ansi", "never", "--file", service.ComposeFile(p.spec.Name),
		"--project-name", p.config.Name, "--project-directory", filepath.Dir(p.spec.Compose), "--env-file", "/dev/null",
	}, args...)...)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return output, err
}

// awaitSilence returns when dockerd hangs, or ctx ends. Compose itself would wait for ever.
func awaitSilence(ctx context.Context) (err error) {
	for silent := 0; silent < maxSilent; {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
		silent++
		if err = ping(ctx); err == nil {
			silent = 0
		}
	}
	return err
}

// up never builds or pulls: a failover must not depend on a registry.
func (p *Project) up(ctx context.Context, mode string) error {
	_, err := p.compose(ctx, startTimeout, "up", mode, "--no-build", "--pull", "never", "--remove-orphans")
	return err
}

// Start implements service.Resource.
func (p *Project) Start(ctx context.Context) error { return p.up(ctx, "--detach") }

// Stop implements service.Resource. Compose stops the containers in the order of their dependencies.
func (p *Project) Stop(ctx context.Context) error {
	all, err := p.containers(ctx)
	if err != nil || !slices.ContainsFunc(all, container.alive) {
		return err
	}
	limit := time.Minute
	for _, part := range p.config.Services {
		grace, _ := time.ParseDuration(part.StopGrace) // 0 if it is not set
		limit += max(grace, defaultGrace)
	}
	_, err = p.compose(ctx, limit, "stop")
	return err
}

func (p *Project) stray(c container) bool { return c.Labels[labelService] != p.spec.Name }

// Confine replaces the containers that were made without edgeraft by stopped ones in the slice, and
// reports whether there were any. Docker would start such a container at boot, and no kill would reach it.
func (p *Project) Confine(ctx context.Context) (found bool, err error) {
	all, err := p.containers(ctx)
	if err != nil || !slices.ContainsFunc(all, p.stray) {
		return false, err
	}
	if err := p.Stop(ctx); err != nil {
		return true, err
	}
	return true, p.up(ctx, "--no-start")
}

// Release makes the containers of a stopped project those of the user's file again.
func Release(ctx context.Context, file string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err := original(ctx, file, "up", "--no-start", "--no-build", "--pull", "never")
	return err
}

// Resume starts the containers of a project after Release.
func Resume(ctx context.Context, file string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute) // a container may wait for the health of another
	defer cancel()
	_, err := original(ctx, file, "up", "--detach", "--no-build", "--pull", "never")
	return err
}

// Condition implements service.Resource.
func (p *Project) Condition(ctx context.Context) (service.Condition, error) {
	all, err := p.containers(ctx)
	if err != nil {
		return service.Condition{}, err
	}
	worst, culprit := p.judge(all)
	if worst.Phase == service.Failed && culprit.State == "exited" {
		ctx, cancel := context.WithTimeout(ctx, engineTimeout)
		defer cancel()
		if log, err := command.Combined(ctx, "docker", "logs", "--tail", "1", culprit.ID); err == nil && len(log) > 0 {
			worst.Detail += ": " + command.LastLine(log)
		}
	}
	return worst, nil
}

func (p *Project) judge(all []container) (worst service.Condition, culprit container) {
	for _, name := range p.parts() {
		exists := slices.ContainsFunc(all, func(c container) bool { return c.Labels[labelPart] == name })
		if !exists && !p.config.Services[name].idle() {
			return service.Condition{Phase: service.Failed, Detail: "the container " + name + " is gone"}, culprit
		}
	}
	for _, c := range all {
		if phase, text := p.phase(c); phase > worst.Phase {
			worst = service.Condition{Phase: phase, Detail: "the container " + c.Labels[labelPart] + " " + text}
			culprit = c
		}
	}
	if worst.Phase == service.Up && !slices.ContainsFunc(all, container.alive) {
		worst = service.Condition{Phase: service.Failed, Detail: "all containers have ended"}
	}
	return worst, culprit
}

func (p *Project) phase(c container) (service.Phase, string) {
	policy := c.Labels[labelRestart]
	var code int
	_, err := fmt.Sscanf(c.Status, "Exited (%d)", &code)
	switch exited := err == nil; {
	case p.stray(c):
		return service.Failed, "was made without edgeraft"
	case exited && code == 0 && policy != "always" && policy != "unless-stopped":
		return service.Up, "" // a job, such as a migration
	case exited:
		return service.Failed, "ended with exit code " + strconv.Itoa(code)
	case c.State == "paused":
		return service.Changing, "is paused"
	case c.State != "running":
		return service.Failed, "is " + c.State
	case strings.Contains(c.Status, "(unhealthy)"):
		return service.Failed, "is unhealthy"
	case strings.Contains(c.Status, "(health: starting)"):
		return service.Changing, "has not passed its health check yet"
	}
	return service.Up, ""
}

// Logs implements service.Resource.
func (p *Project) Logs(ctx context.Context, lines int) ([]byte, error) {
	return p.compose(ctx, time.Minute, "logs", "--timestamps", "--tail", strconv.Itoa(lines))
}
