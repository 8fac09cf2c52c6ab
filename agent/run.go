package agent

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// Run runs an agent while f runs. It stops the agent when f returns, when ctx ends, or after SIGINT or
// SIGTERM, and returns nil or the first error of the agent or of f.
//
// f begins when the socket of the agent takes calls. The context of f ends when the agent is to stop.
// Run does not wait for f after that, because f may wait for an input that never comes.
func Run(ctx context.Context, c Config, f func(ctx context.Context, a *Agent) error) error {
	a, err := New(c)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the process at once, for example while the disk is stuck
	failed := make(chan error, 1)
	go func() {
		defer stop()
		if a.program.AwaitSocket(ctx) != nil {
			return // the agent has the reason
		}
		// An error after the end of ctx is a consequence of that end.
		if err := f(ctx, a); err != nil && ctx.Err() == nil {
			failed <- err
		}
	}()
	if err := a.Run(ctx); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return err
	default:
		return nil
	}
}
