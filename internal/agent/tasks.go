package agent

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// task runs a part of the agent beside the other parts. It returns nil after the end of ctx, or
// earlier if it has nothing more to do. After an error all other tasks are stopped.
type task func(ctx context.Context) error

// runTasks runs all tasks until ctx ends or a task fails. It returns after the last task has
// returned, with the first error. The tasks find that error in context.Cause(ctx).
func runTasks(ctx context.Context, tasks ...task) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, t := range tasks {
		group.Go(func() error { return t(ctx) })
	}
	return group.Wait()
}
