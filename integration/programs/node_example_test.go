package programs

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestNodeExample(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "node", "nodejs")
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_LIMITS_WATCH_HISTORY_BYTES=1048576")
	a.Start()
	a.Must("init")
	a.Must("put", "garden/mode", "spring")
	var out harness.Collector
	node := lab.Start(t, lab.Command{Name: "garden.mjs", Args: []string{"node", "../../examples/node/garden.mjs"}, Env: a.Env, Stdout: &out})
	var printed []string
	prints := func(lines ...string) {
		t.Helper()
		printed = append(printed, lines...)
		awaitExactLines(t, &out, printed...)
	}
	restartUnseen := func(meanwhile func()) {
		node.Pause()
		a.Proc.Kill()
		a.Start()
		meanwhile()
		node.Resume()
	}
	prints("reset", "present garden/mode spring")
	askSocket[any](a, "POST /v1/queues/water/put?attempts=1", "\xff is not JSON")
	askSocket[any](a, "POST /v1/queues/water/put", `{"bed":1}`)
	prints("watering bed 1")

	restartUnseen(func() {
		a.Must("put", "garden/mode", "summer")
		a.Must("put", "garden/mode", "autumn")
	})
	prints("put garden/mode summer", "put garden/mode autumn")

	restartUnseen(func() {
		a.Must("put", "garden/mode", "winter")
		for range 25 { // more than the history holds
			askSocket[any](a, "PUT /v1/kv/other", strings.Repeat("x", 60_000))
		}
	})
	prints("reset", "present garden/mode winter")
	askSocket[any](a, "POST /v1/queues/water/put", `{"bed":2}`)
	prints("watering bed 2")

	node.Terminate(time.Minute)
	type job struct{ State, Error string }
	left := askSocket[struct{ Jobs []job }](a, "GET /v1/queues/water", "").Jobs
	if len(left) != 1 || left[0].State != "failed" || !strings.Contains(left[0].Error, "SyntaxError") {
		t.Errorf("the queue has %+v, want only the job that is not JSON", left)
	}
}
