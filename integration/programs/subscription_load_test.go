package programs

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	mostCommands = 200_000
	// commandVolume is the size of all commands together. One queue holds 8 MiB at most, so a run with few commands holds
	// the producer back too, and still has commands to send when the leader is killed.
	commandVolume = 12 << 20
)

// subscriber is a queue whose worker prints the numbered commands.
type subscriber struct {
	t     *testing.T
	queue string
	// last is the number of the newest delivery. A repetition moves it back.
	last    atomic.Int64
	repeats atomic.Int64 // how often last has moved back
}

func subscribe(t *testing.T, a *harness.Agent, queue string) *subscriber {
	a.AwaitCLI("queue", "subscribe", queue)
	return &subscriber{t: t, queue: queue}
}

// startWorker runs a script that prints each batch.
func (s *subscriber) startWorker(a *harness.Agent, script string) {
	output, printed, err := os.Pipe()
	if err != nil {
		s.t.Fatal(err)
	}
	followed := make(chan struct{})
	s.t.Cleanup(func() {
		printed.Close()
		<-followed
	})
	go func() {
		defer close(followed)
		defer output.Close()
		s.follow(output)
	}()
	args := a.CommandLine("queue", "work", "--batch", "1000", s.queue, "--", "sh", "-c", script)
	a.Net.Start(a.Number, lab.Command{Name: "the worker of " + s.queue, Args: args, Env: a.Env, Stdout: printed})
}

// follow allows a delivery to go back to an earlier command. From there, none may be skipped.
func (s *subscriber) follow(output *os.File) {
	var lastIndex uint64
	for lines := bufio.NewScanner(output); lines.Scan(); {
		// A script that is stopped may leave half a line before the first job of the next attempt.
		line := lines.Text()
		line = line[max(strings.LastIndex(line, "{"), 0):]
		var job struct {
			Value string
			Index uint64
		}
		if err := json.Unmarshal([]byte(line), &job); err != nil {
			s.fail("cannot read %q: %v", line, err)
		}
		number, _ := strconv.ParseInt(job.Value, 10, 64)
		switch last := s.last.Swap(number); {
		case number < 1 || number > last+1:
			s.fail("command %d follows %d", number, last)
		case number <= last:
			s.repeats.Add(1)
		case job.Index < max(lastIndex, 1):
			s.fail("command %d has the index %d, after the index %d", number, job.Index, lastIndex)
		}
		lastIndex = job.Index
	}
}

// fail reports only the first fault, because thousands may follow from it.
func (s *subscriber) fail(format string, args ...any) {
	if !s.t.Failed() {
		s.t.Errorf("the subscriber %s: %s", s.queue, fmt.Sprintf(format, args...))
	}
}

func (s *subscriber) await(number int64) {
	lab.Eventually(s.t, fmt.Sprintf("%s has command %d", s.queue, number), 15*time.Minute*harness.Slowness, func() error {
		if last := s.last.Load(); last < number && !s.t.Failed() {
			return fmt.Errorf("it is at %d", last)
		}
		return nil
	})
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// startProducer proposes the numbers from 1 to total, with leading zeros.
func startProducer(a *harness.Agent, total int64) *lab.Process {
	var input []byte
	for number := range total {
		input = fmt.Appendf(input, "%0*d\n", min(commandVolume/total, 32<<10), number+1)
	}
	if err := os.WriteFile(a.Path("commands"), input, 0o600); err != nil {
		a.T.Fatal(err)
	}
	propose := a.CommandLine("propose", "--lines", "--timeout", "15m")
	args := append([]string{"sh", "-c", `exec "$@" <"$0"`, a.Path("commands")}, propose...)
	return a.Net.Start(a.Number, lab.Command{Name: "the producer", Args: args, Env: a.Env})
}

// restart does not wait for an answer of the agent. On a busy machine, the replay of so many jobs takes longer than
// Agent.Start allows.
func restart(a *harness.Agent) {
	a.Proc = a.Net.Start(a.Number, lab.Command{Name: "the agent of " + a.Name(), Args: a.CommandLine("run"), Env: a.Env})
}

// awaitHeldBack waits until the producer says that a subscription is full.
func awaitHeldBack(t *testing.T, producer *lab.Process, queue string) {
	lab.Eventually(t, queue+" holds the producer back", 5*time.Minute*harness.Slowness, func() error {
		if !producer.Running() {
			t.Fatal("the producer has ended although a subscriber is off")
		}
		return harness.Lacking(producer.Log(), "the subscription "+queue+" is full")
	})
}

// TestSubscribersGetEveryCommand sends fewer and longer commands if -readings is below mostCommands.
func TestSubscribersGetEveryCommand(t *testing.T) {
	t.Parallel()
	total := min(*readings, mostCommands)
	c := harness.ReleasedCluster(t, "")
	leader := c.AwaitLeader(c.Agents)
	office, attic := c.Others(leader)[0], c.Others(leader)[1]
	quick := subscribe(t, office, "quick")
	slow := subscribe(t, office, "slow")
	absent := subscribe(t, attic, "absent")
	attic.Proc.Kill()
	quick.startWorker(office, "cat")
	// The slow worker loses its agent when the leader is killed.
	slow.startWorker(leader, "sleep 0.2; cat")

	producer := startProducer(office, total)
	awaitHeldBack(t, producer, absent.queue)
	office.AwaitFinding("queue_full", absent.queue)
	t.Logf("the producer is held back, with quick at %d and slow at %d", quick.last.Load(), slow.last.Load())
	attic.Start()
	absent.startWorker(attic, "cat")
	absent.await(total / 10)

	leader.AwaitCLI("members", "transfer", leader.Name())
	leader.Proc.Kill()
	t.Logf("the leader is killed, with quick at %d, slow at %d and absent at %d", quick.last.Load(), slow.last.Load(), absent.last.Load())
	c.AwaitLeader(c.Others(leader))
	restart(leader)

	for _, s := range []*subscriber{quick, slow, absent} {
		s.await(total)
		t.Logf("%s has all %d commands, and went back %d times", s.queue, total, s.repeats.Load())
	}
	if err := producer.Wait(time.Minute * harness.Slowness); err != nil || harness.Lacking(producer.Log(), fmt.Sprintln(total)) != nil {
		t.Errorf("the producer ended with %v", err)
	}
	awaitEmptyQueues(office)
}

func awaitEmptyQueues(a *harness.Agent) {
	lab.Eventually(a.T, "all commands are done", time.Minute*harness.Slowness, func() error {
		all, err := a.Client.Queues(a.T.Context())
		for _, q := range all.Queues {
			if q.Bytes > 0 {
				return fmt.Errorf("a queue is %+v", q)
			}
		}
		return err
	})
}
