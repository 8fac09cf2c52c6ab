package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/raft"
)

// allowEvery is how often a worker passes the deadline of its job on to the guard.
const allowEvery = 200 * time.Millisecond

// Worker runs a command for each job of a queue. The guard ends the command before another worker can get the job.
type Worker struct {
	Agent   *client.Client
	Queue   string
	Command []string
	Batch   int           // the command gets up to so many jobs, as lines of JSON; 0: it gets the value of one
	TTL     time.Duration // 0: the agent's default
	MaxTime time.Duration // of one attempt; 0: no limit
	Finish  time.Duration // for which the present job may go on after the end of the context
	Log     func(format string, args ...any)
}

// Run works until ctx ends. It also ends if the command cannot start, because all jobs would fail.
func (w Worker) Run(ctx context.Context) error {
	if err := checkRights(w.Command[0], os.Geteuid()); err != nil {
		return err
	}
	proctree.AdoptOrphans()
	var unstarted error
	opts := held.Options{TTL: w.TTL, MaxTime: w.MaxTime, Finish: w.Finish, Report: func(err error) { w.Log("%v", err) }}
	err := w.forEachTask(ctx, opts, func(work context.Context, t task) error {
		if w.Finish > 0 {
			defer context.AfterFunc(ctx, func() { w.Log("stopping after %s, which has up to %v to finish", t.name, w.Finish) })()
		}
		err := w.attempt(work, t)
		if _, ok := errors.AsType[StartError](err); ok {
			unstarted = err
			return held.ErrCannotStart
		}
		if err != nil {
			w.Log("%s, attempt %d: %v", t.name, t.attempt, err)
		}
		return err
	})
	return cmp.Or(unstarted, err)
}

func (w Worker) attempt(ctx context.Context, t task) error {
	input, err := memoryFile(t.input)
	if err != nil {
		return StartError(err.Error())
	}
	defer input.Close()
	guarded := Options{Agent: w.Agent, Name: t.fence.Lock, Command: w.Command}
	p, err := guarded.startWithInput(t.fence.Token, t.deadline(), input, append(t.env, "EDGERAFT_QUEUE="+w.Queue)...)
	if err != nil {
		return StartError(err.Error())
	}
	defer reapGroup(p.guard.Process.Pid)
	exit := awaitExit(ctx, p, t.deadline)
	if err := w.result(exit, context.Cause(ctx)); err != nil || t.jobs == 1 {
		return err
	}
	return checkReadWhole(input, len(t.input))
}

// checkReadWhole fails if a command has stopped within its input, as one for a single job does. A command that opens
// /dev/stdin anew leaves the offset at 0, which therefore tells nothing.
func checkReadWhole(input *os.File, size int) error {
	offset, err := input.Seek(0, io.SeekCurrent)
	if err != nil {
		return fmt.Errorf("find out how far the command has read: %w", err)
	}
	if offset > 0 && offset < int64(size) {
		return fmt.Errorf("the command has read only %d of %d bytes, so the jobs come again one by one", offset, size)
	}
	return nil
}

// result does not trust the exit code of a command that was stopped. Many programs answer SIGTERM with 0.
func (w Worker) result(exit Exit, stopped error) error {
	switch {
	case exit.Err != nil:
		return exit.Err
	case errors.Is(stopped, held.ErrMaxTime):
		return fmt.Errorf("%w, after --max-time %v", held.ErrMaxTime, w.MaxTime)
	case errors.Is(stopped, held.ErrJobGone):
		return fmt.Errorf("stopped, because %w", stopped)
	case errors.Is(stopped, held.ErrLost):
		return errors.New("stopped, because the cluster does not answer this worker, or refuses it; the job is not done")
	case stopped != nil:
		return errors.New("stopped; the job is not done")
	case exit.Code != 0:
		return fmt.Errorf("exit code %d", exit.Code)
	}
	return nil
}

// awaitExit stops the program when ctx ends.
func awaitExit(ctx context.Context, p *program, deadline func() raft.Time) Exit {
	allow := time.NewTicker(allowEvery)
	defer allow.Stop()
	stop := ctx.Done()
	var kill <-chan time.Time
	for {
		select {
		case exit := <-p.Ended():
			return exit
		case <-allow.C:
			p.Allow(deadline())
		case <-stop:
			stop = nil
			kill = time.After(DefaultStopTimeout)
			p.Signal(syscall.SIGTERM)
			p.Signal(syscall.SIGCONT) // a stopped guard kills nothing
		case <-kill:
			p.Allow(0)
		}
	}
}

// memoryFile returns a file with this content that is on no card. Unlike a pipe, it needs no reader.
func memoryFile(content []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("job", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create the input of the command: %w", err)
	}
	f := os.NewFile(uintptr(fd), "job")
	if _, err := f.WriteAt(content, 0); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("write the input of the command: %w", err)
	}
	return f, nil
}
