package compose

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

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
