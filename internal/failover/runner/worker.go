package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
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
		err := w.attempt(ctx, work, t)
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

// attempt stops the command when work ends, which may be later than the end of the worker's ctx.
func (w Worker) attempt(ctx, work context.Context, t task) error {
	open := valueInput
	if w.Batch > 0 {
		open = batchInput
	}
	in, err := open(t.input)
	if err != nil {
		return StartError("create the input of the command: " + err.Error())
	}
	err = w.runCommand(ctx, work, t, in.file)
	return cmp.Or(err, in.close())
}

func (w Worker) runCommand(ctx, work context.Context, t task, input *os.File) error {
	guarded := Options{Agent: w.Agent, Name: t.fence.Lock, Command: w.Command}
	p, err := guarded.startWithInput(t.fence.Token, t.deadline(), input, append(t.env, "EDGERAFT_QUEUE="+w.Queue)...)
	if err != nil {
		return StartError(err.Error())
	}
	defer reapGroup(p.guard.Process.Pid)
	exit := awaitExit(work, p, t.deadline)
	return w.result(exit, context.Cause(work), ctx.Err() != nil)
}

// result does not trust the exit code of a command that was stopped. Many programs answer SIGTERM with 0.
func (w Worker) result(exit Exit, stopped error, isWorkerEnding bool) error {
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
		return errors.New(api.ExitCodeError(exit.Code))
	case exit.GotSIGTERM && isWorkerEnding: // At other times the signal may be the command's own "kill 0".
		return errors.New("the command got SIGTERM together with its worker, so the job is not done; in a systemd unit, set KillMode=mixed")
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
