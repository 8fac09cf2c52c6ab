package compose

import (
	"context"
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// compose runs Compose on the accepted configuration. The user's .env must have no say, because it may
// lie in a replicated folder.
func (p *Project) compose(ctx context.Context, limit time.Duration, args ...string) ([]byte, error) {
	return whileAnswered(ctx, limit, func(ctx context.Context) ([]byte, error) {
		return command.With{Env: p.config.variables()}.Tail(ctx, "docker", append([]string{
			"--host", "unix://" + engineSocket, "compose", "--ansi", "never", "--file", p.file,
			"--project-name", p.config.Name, "--project-directory", Directory(p.spec), "--env-file", "/dev/null",
		}, args...)...)
	})
}

// whileAnswered ends a run of Compose after limit, or when dockerd hangs. Compose itself would wait for ever.
func whileAnswered(ctx context.Context, limit time.Duration, run func(context.Context) ([]byte, error)) ([]byte, error) {
	if err := checkNotStopped(ctx); err != nil {
		return nil, unreachable(err)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	go func() { giveUp(awaitSilence(ctx)) }()
	output, err := run(ctx)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return output, err
}

// awaitSilence returns when dockerd hangs, or ctx ends.
func awaitSilence(ctx context.Context) (err error) {
	for silent := 0; silent < maxSilent; {
		if !clock.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
		silent++
		if err = ping(ctx); err == nil {
			silent = 0
		}
	}
	return err
}

func (p *Project) stray(c container) bool { return c.Labels[labelService] != p.spec.Name }

// Release makes the containers of a stopped project those of the user's file again.
func Release(ctx context.Context, spec service.Spec) error {
	if accepted, err := Load(spec); err == nil { // without it, Compose names an image that it misses
		if err := errors.Join(accepted.restoreNames(ctx), accepted.returnRestarts(ctx)); err != nil {
			return err
		}
	}
	return createOriginals(ctx, spec)
}

// Retire is Release for a device that must not start the project by itself. It replaces a person's containers too, because
// at a boot Docker starts each container with `restart: always` that has ever run.
func Retire(ctx context.Context, spec service.Spec) error {
	if accepted, err := Load(spec); err == nil {
		if err := accepted.restoreNames(ctx); err != nil {
			return err
		}
	}
	return createOriginals(ctx, spec, "--force-recreate")
}

func createOriginals(ctx context.Context, spec service.Spec, flags ...string) error {
	_, err := whileAnswered(ctx, startTimeout, func(ctx context.Context) ([]byte, error) {
		with, args := original(spec, nil, append([]string{"up", "--no-start", "--no-build", "--pull", "never"}, flags...)...)
		return with.Tail(ctx, "docker", args...)
	})
	return err
}

// Resume starts the containers of a project after Release: those of these parts, or all.
func Resume(ctx context.Context, spec service.Spec, parts ...string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	with, args := original(spec, nil, append([]string{"up", "--detach", "--no-build", "--pull", "never", "--"}, parts...)...)
	_, err := with.Tail(ctx, "docker", args...)
	return err
}
