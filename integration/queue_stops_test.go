package integration

import (
	"context"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
)

func TestQueueKeepsJobOfCancelledFunction(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putFragile("bed 1")
	workOnce := func(last func(held.Job)) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		err := held.Work(ctx, a.client, testQueue, held.Options{}, func(_ context.Context, job held.Job) error {
			stop()
			last(job)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	workOnce(func(held.Job) {})
	a.answersWith("queue list water waiting", "bed 1")
	workOnce(held.Job.Complete)
	a.awaitQueue(api.Queue{})
}

// A prompt in the background of a terminal stops the whole group like this.
func TestQueueEndsCommandThatIsStopped(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putFragile("bed 1")
	worker := a.work(`test "$(cut -d" " -f6 /proc/$$/stat)" = $PPID && echo own session; kill -STOP 0`, "--max-time", "3s")
	awaitOutput(t, worker, "own session")
	a.awaitQueue(api.Queue{Failed: 1})
}

func TestQueueWaitsForWorkInTheBackground(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	// The first process ends after the command, and the second one is a daemon.
	const late = `(while kill -0 $$ 2>/dev/null; do :; done; echo late work) & setsid sleep 600 &`
	worker := a.work(`if test "$(cat)" = endless; then sleep 600 & else ` + late + ` fi`)
	a.putFragile("bed 1")
	awaitOutput(t, worker, "late work")
	a.awaitQueue(api.Queue{})

	a.putFragile("endless")
	a.awaitQueue(api.Queue{Failed: 1})
	a.answersWith("queue list water failed", "left processes behind")
}

func TestQueueJobUsesTheCommandLine(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putFragile("bed 1")
	a.work(strings.Join(program, " ") + ` put --lock "$EDGERAFT_LOCK" --token "$EDGERAFT_TOKEN" watered -`)
	a.awaitQueue(api.Queue{})
	a.answersWith("get watered", "bed 1")
}
