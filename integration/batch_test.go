package integration

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var readings = flag.Int64("readings", 1_000_000, "the number of readings in TestReadingsArriveInOrder")

// numbers returns a line for each number.
func numbers(first, last int64) string {
	var lines strings.Builder
	for i := first; i <= last; i++ {
		fmt.Fprintln(&lines, i)
	}
	return lines.String()
}

func (a *agent) sendsLines(input string, args ...string) {
	a.t.Helper()
	sent, err := a.cli(input, append(args, "--lines")...)
	if want := strconv.Itoa(strings.Count(input, "\n")); err != nil || strings.TrimSpace(sent) != want {
		a.t.Fatalf("it has sent %q of %s lines: %v", sent, want, err)
	}
}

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
func (a *agent) startLogger() (logger *lab.Process, nextThird func()) {
	fifo := a.path("readings")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		a.t.Fatal(err)
	}
	put := a.commandLine("queue", "put", "--lines", "--outbox", "--timeout", "10m", testQueue)
	logger = a.net.Start(a.i, lab.Command{Name: "the logger", Args: append([]string{"sh", "-c", `exec "$@" <"$0"`, fifo}, put...), Env: a.env})
	input, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	if err != nil {
		a.t.Fatal(err)
	}
	asked := make(chan struct{}, 3)
	go func() {
		defer input.Close()
		for third := range int64(3) {
			select {
			case <-asked:
			case <-a.t.Context().Done():
			}
			_, _ = input.WriteString(numbers(third**readings/3+1, (third+1)**readings/3)) // the test notices what is missing
		}
	}()
	return logger, func() { asked <- struct{}{} }
}

func TestReadingsArriveInOrder(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	leader := c.awaitLeader(c.agents)
	sensor, office := c.others(leader)[0], c.others(leader)[1]
	output, printed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { printed.Close() })
	arrived := followReadings(t, output)
	awaitShare := func(percent int64) {
		lab.Eventually(t, fmt.Sprint(percent, " % have arrived"), 15*time.Minute*slowness, func() error {
			if n := arrived.Load(); n < *readings*percent/100 && !t.Failed() {
				return fmt.Errorf("%d have", n)
			}
			return nil
		})
	}
	worker := office.commandLine("queue", "work", "--batch", "500", testQueue, "--", "cat")
	c.net.Start(office.i, lab.Command{Name: "the worker", Args: worker, Env: office.env, Stdout: printed})

	logger, nextThird := sensor.startLogger()

	nextThird()
	awaitShare(10)
	c.net.Isolate(sensor.i)
	nextThird()
	sensor.awaitFinding("outbox_waiting")
	c.net.Heal()

	awaitShare(50)
	leader.awaitCLI("members", "transfer", leader.name())
	nextThird()
	leader.proc.Kill()
	awaitShare(75)
	leader.start()

	awaitShare(100)
	leader.awaitQueue(api.Queue{})
	if err := logger.Wait(time.Minute * slowness); err != nil || lacking(logger.Log(), fmt.Sprintln(*readings)) != nil {
		t.Errorf("the logger ended with %v", err)
	}
}

func TestBadJobInABatch(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.sendsLines("1\r\nbad\n\xff\n", "queue", "put", "--attempts", "2", testQueue)
	worker := a.work(`jobs=$(cat); case $jobs in *bad*) exit 7;; esac; echo "$EDGERAFT_QUEUE $jobs"`, "--batch", "10")
	awaitOutput(t, worker, "the batch of jobs")
	awaitOutput(t, worker, `"value":"1"}`)
	awaitOutput(t, worker, `"value_base64":"/w=="}`)
	a.awaitQueue(api.Queue{Failed: 1})
	a.answersWith("queue list water failed", "bad", "exit code 7")
	worker.Terminate(time.Minute)

	a.sendsLines(numbers(1, 3), "queue", "put", testQueue)
	worker = a.work(`read -r first; echo "$first"`, "--batch", "10")
	awaitOutput(t, worker, "has read only")
	awaitOutput(t, worker, `"value":"3"}`)
}

func TestReleasedWatchResumesAmongBatches(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	first := a.must("propose", "0")
	shown := a.path("shown")
	released := []string{"sh", "-c", `exec "$@" >"$0"`, shown, lab.ReleaseBinary(t, lab.SixthRelease), "watch", "--json", "--from", first}
	a.net.Start(a.i, lab.Command{Name: "the watch of release 0.6", Args: released, Env: a.env})
	want := "0\n"
	for range 2 {
		a.sendsLines(numbers(1, 2500), "propose")
		want += numbers(1, 2500)
		lab.Eventually(t, "the watch shows each command once", time.Minute*slowness, func() error {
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
		a.proc.Kill()
		a.start()
		a.awaitCLI("put", "key", "back")
	}
}

func TestBridgePublishesLinesOneByOne(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 2)
	plain := b.agents[1]
	plain.env = append(plain.env, "EDGERAFT_BRIDGE_PROPOSE=false")
	a := b.start()
	messages := b.subscribe("commands")
	a.sendsLines(numbers(1, 3), "propose")
	b.awaitLine(messages, `"value":"3"`)
	if got := commandsOf(t, messages); strings.Join(got, " ") != "1 2 3" {
		t.Errorf("a client has got %q", got)
	}
	plain.sendsLines(numbers(1, 3), "propose")
	a.awaitFinding("bridge_failed", "did not get the command", "it is a batch")
}

// TestShortJobsBringASnapshot keeps a restart short, because the agent answers only after its replay.
func TestShortJobsBringASnapshot(t *testing.T) {
	t.Parallel()
	a := newLoneAgent(t, "EDGERAFT_LIMITS_LOG_BYTES=1048576")
	a.must("init")
	a.startAlone()
	a.sendsLines(strings.Repeat("1\n", 5000), "queue", "put", testQueue) // far less than a quarter of the log
	a.awaitSnapshotAfter(0)
}
