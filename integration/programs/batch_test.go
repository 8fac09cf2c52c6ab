package programs

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var readings = flag.Int64("readings", 1_000_000, "the number of readings in TestReadingsArriveInOrder")

// followReadings counts the numbered readings that a worker prints. One may come again, but none may be early.
func followReadings(t *testing.T, output *os.File) *atomic.Int64 {
	var arrived atomic.Int64
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			var job struct {
				Value int64 `json:"value,string"`
			}
			if err := json.Unmarshal(lines.Bytes(), &job); err != nil {
				continue // a command that is stopped may leave half a line, and its jobs come again
			}
			if job.Value > arrived.Load()+1 && !t.Failed() {
				t.Errorf("reading %d follows %d", job.Value, arrived.Load())
			}
			arrived.Store(max(arrived.Load(), job.Value))
		}
	}()
	return &arrived
}

// startLogger sends the readings in thirds, so that each fault meets a stream on a machine of any speed.
func startLogger(a *harness.Agent) (logger *lab.Process, nextThird func()) {
	fifo := a.Path("readings")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		a.T.Fatal(err)
	}
	put := a.CommandLine("queue", "put", "--lines", "--outbox", "--timeout", "10m", testQueue)
	logger = a.Net.Start(a.Number, lab.Command{Name: "the logger", Args: append([]string{"sh", "-c", `exec "$@" <"$0"`, fifo}, put...), Env: a.Env})
	input, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	if err != nil {
		a.T.Fatal(err)
	}
	asked := make(chan struct{}, 3)
	go func() {
		defer input.Close()
		for third := range int64(3) {
			select {
			case <-asked:
			case <-a.T.Context().Done():
			}
			_, _ = input.WriteString(numbers(third**readings/3+1, (third+1)**readings/3)) // the test notices what is missing
		}
	}()
	return logger, func() { asked <- struct{}{} }
}

func TestReadingsArriveInOrder(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	leader := c.AwaitLeader(c.Agents)
	sensor, office := c.Others(leader)[0], c.Others(leader)[1]
	output, printed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { printed.Close() })
	arrived := followReadings(t, output)
	awaitShare := func(percent int64) {
		lab.Eventually(t, fmt.Sprint(percent, " % have arrived"), 15*time.Minute*harness.Slowness, func() error {
			if n := arrived.Load(); n < *readings*percent/100 && !t.Failed() {
				return fmt.Errorf("%d have", n)
			}
			return nil
		})
	}
	worker := office.CommandLine("queue", "work", "--batch", "500", testQueue, "--", "cat")
	c.Net.Start(office.Number, lab.Command{Name: "the worker", Args: worker, Env: office.Env, Stdout: printed})

	logger, nextThird := startLogger(sensor)

	nextThird()
	awaitShare(10)
	c.Net.Isolate(sensor.Number)
	nextThird()
	sensor.AwaitFinding("outbox_waiting")
	c.Net.Heal()

	awaitShare(50)
	leader.AwaitCLI("members", "transfer", leader.Name())
	nextThird()
	leader.Proc.Kill()
	awaitShare(75)
	leader.Start()

	awaitShare(100)
	awaitQueue(leader, api.Queue{})
	if err := logger.Wait(time.Minute * harness.Slowness); err != nil || harness.Lacking(logger.Log(), fmt.Sprintln(*readings)) != nil {
		t.Errorf("the logger ended with %v", err)
	}
}

func TestBadJobInABatch(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	sendsLines(a, "1\r\nbad\n\xff\n", "queue", "put", "--attempts", "2", testQueue)
	worker := work(a, `jobs=$(cat); case $jobs in *bad*) exit 7;; esac; echo "$EDGERAFT_QUEUE $jobs"`, "--batch", "10")
	awaitOutput(t, worker, "the batch of jobs")
	awaitOutput(t, worker, `"value":"1"}`)
	awaitOutput(t, worker, `"value_base64":"/w=="}`)
	awaitQueue(a, api.Queue{Failed: 1})
	answersWith(a, "queue list water failed", "bad", "exit code 7")
}

func TestUnreadJobsOfABatchComeAgain(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	// From a pipe, head fills its buffer and cannot put the rest back.
	for _, script := range []string{`head -n 1`, `head -n 1 /dev/stdin`, `read -r first; echo "$first"`} {
		sendsLines(a, numbers(1, 3), "queue", "put", testQueue)
		worker := work(a, script, "--batch", "10")
		awaitQueue(a, api.Queue{})
		worker.Terminate(time.Minute)
		if err := errors.Join(harness.Lacking(worker.Log(), `"value":"2"}`), harness.Lacking(worker.Log(), `"value":"3"}`)); err != nil {
			t.Errorf("%s: %v", script, err)
		}
	}

	putFragile(a, "unread")
	work(a, "true", "--batch", "10")
	awaitQueue(a, api.Queue{Failed: 1})
}

func TestGoFinishesNoBatchByOneOfItsJobs(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	sendsLines(a, numbers(1, 3), "queue", "put", testQueue)
	session, err := a.Client.AcquireLock(t.Context(), "worker", client.AcquireOptions{TTL: 5 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	jobs, err := a.Client.TakeJobs(t.Context(), testQueue, session.Name, session.Token, 10, time.Minute)
	if err != nil || len(jobs) != 3 {
		t.Fatalf("%d jobs: %v", len(jobs), err)
	}
	for _, job := range jobs {
		if err := a.Client.FinishJob(t.Context(), job); client.Code(err) != api.CodeBadRequest {
			t.Fatalf("job %d: %v", job.ID, err)
		}
	}
	awaitQueue(a, api.Queue{Running: 3})
	if err := a.Client.FinishBatch(t.Context(), jobs[0]); err != nil {
		t.Fatal(err)
	}
	awaitQueue(a, api.Queue{})
}

func TestReleasedWatchResumesAmongBatches(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	first := a.Must("propose", "0")
	shown := a.Path("shown")
	released := []string{"sh", "-c", `exec "$@" >"$0"`, shown, lab.ReleaseBinary(t, lab.LastRelease), "watch", "--json", "--from", first}
	a.Net.Start(a.Number, lab.Command{Name: "the watch of the last release", Args: released, Env: a.Env})
	want := "0\n"
	for range 2 {
		sendsLines(a, numbers(1, 2500), "propose")
		want += numbers(1, 2500)
		lab.Eventually(t, "the watch shows each command once", time.Minute*harness.Slowness, func() error {
			lines, err := os.ReadFile(shown)
			var got strings.Builder
			for line := range strings.Lines(string(lines)) {
				var e api.Event
				if json.Unmarshal([]byte(line), &e) == nil && e.Kind == "command" {
					got.WriteString(*e.Value + "\n")
				}
			}
			if got.String() != want {
				return fmt.Errorf("it has shown %d bytes of %d (%v)", got.Len(), len(want), err)
			}
			return nil
		})
		a.Proc.Kill()
		a.Start()
		a.AwaitCLI("put", "key", "back")
	}
}

func TestBridgePublishesLinesOneByOne(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 2)
	plain := b.Agents[1]
	plain.Env = append(plain.Env, "EDGERAFT_BRIDGE_PROPOSE=false")
	a := b.start()
	messages := b.subscribe("commands")
	sendsLines(a, numbers(1, 3), "propose")
	b.awaitLine(messages, `"value":"3"`)
	if got := commandsOf(t, messages); strings.Join(got, " ") != "1 2 3" {
		t.Errorf("a client has got %q", got)
	}
	sendsLines(plain, numbers(1, 3), "propose")
	a.AwaitFinding("bridge_failed", "did not get the command", "it is a batch")
}

// TestShortJobsBringASnapshot keeps a restart short, because the agent answers only after its replay.
func TestShortJobsBringASnapshot(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t, "EDGERAFT_LIMITS_LOG_BYTES=1048576")
	a.Must("init")
	a.StartAlone()
	sendsLines(a, strings.Repeat("1\n", 5000), "queue", "put", testQueue) // far less than a quarter of the log
	a.AwaitSnapshotAfter(0)
}
