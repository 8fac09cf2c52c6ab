package queue

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	workerBatch = 200
	pythonBatch = 500 // the readings in one call of the Python producer
	// mostWaiting keeps a stream of jobs within the room of one queue.
	mostWaiting = 20_000
	// linesPerWrite fills the buffer of a pipe about once.
	linesPerWrite = 1000
)

// sensor is a follower, at which the programs of a measurement run.
type sensor struct {
	*agents.Agent
	t        testing.TB
	cluster  *agents.Cluster
	leader   *agents.Agent
	commands *readings
	jobs     *readings
}

func foundWithSensor(t testing.TB, c *agents.Cluster) *sensor {
	c.Found()
	leader := c.Leader()
	follower := c.Agents[(slices.Index(c.Agents, leader)+1)%devices]
	s := &sensor{Agent: follower, t: t, cluster: c, leader: leader, commands: &readings{t: t}, jobs: &readings{t: t}}
	// The first job may raise the level of the cluster, which no measurement should include.
	s.putOne()
	s.workSingly()
	return s
}

// checkLeader fails a run in which the programs may not have been at a follower.
func (s *sensor) checkLeader() {
	if s.cluster.Leader() != s.leader {
		s.t.Error("the leader changed during the measurement, so the figures are invalid")
	}
}

func (s *sensor) proposeOne() {
	_, err := s.Propose(s.t.Context(), s.commands.next())
	must(s.t, err)
}

func (s *sensor) putOne() {
	_, err := s.PutJob(s.t.Context(), queueName, s.jobs.next(), client.JobOptions{})
	must(s.t, err)
}

func (s *sensor) proposeLines() lab.Command { return s.Edgeraft("propose", "--lines") }

func (s *sensor) putLines(flags ...string) lab.Command {
	return s.Edgeraft(slices.Concat([]string{"queue", "put", "--lines"}, flags, []string{queueName})...)
}

func (s *sensor) batchWorker() lab.Command {
	return s.Edgeraft("queue", "work", "--batch", fmt.Sprint(workerBatch), queueName, "--", "cat")
}

// python returns a command of testdata/readings.py.
func (s *sensor) python(action string, batch int) lab.Command {
	return lab.Command{
		Name: "Python's " + action,
		Args: []string{"python3", "-B", "testdata/readings.py", action, fmt.Sprint(batch), queueName},
		Env:  append([]string{"PYTHONPATH=../../python"}, s.Command.Env...),
	}
}

// feed runs a producer, and writes a line for each reading while more allows it. It returns when the producer has ended.
func (s *sensor) feed(producer lab.Command, r *readings, more func() bool) {
	var output strings.Builder
	cmd := exec.CommandContext(s.t.Context(), producer.Args[0], producer.Args[1:]...)
	cmd.Env = append(os.Environ(), producer.Env...)
	cmd.Stderr = &output
	input, err := cmd.StdinPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	lines := bufio.NewWriterSize(input, linesPerWrite*(readingBytes+1))
	for err == nil && more() {
		_, err = lines.Write(append(r.next(), '\n'))
	}
	_ = lines.Flush() // it fails only if the producer has, and Wait reports that
	input.Close()
	if err := cmd.Wait(); err != nil {
		s.t.Fatalf("%s: %v: %s", producer.Name, err, &output)
	}
}

// times returns a function for feed that allows n readings.
func times(n int) func() bool {
	return func() bool {
		n--
		return n >= 0
	}
}

// paced makes a function for feed wait for the worker, because a producer is quicker and would fill the queue.
func (s *sensor) paced(more func() bool) func() bool {
	return func() bool {
		s.jobs.awaitBacklog(mostWaiting)
		return more()
	}
}

// watchCommands counts the commands from now on as arrived. finish waits for all of them.
func (s *sensor) watchCommands() (finish func()) {
	status, err := s.AskStatus()
	must(s.t, err)
	options := client.WatchOptions{From: status.Node.Last + 1, Commands: true}
	return s.background(s.commands.awaitAll, func(ctx context.Context) error {
		return s.Watch(ctx, options, func(e api.Event) error {
			value, err := e.Data()
			s.commands.arrive(value)
			return err
		})
	})
}

// startSingleWorker takes one job at a time. finish waits until all jobs are done.
func (s *sensor) startSingleWorker() (finish func()) {
	return s.background(s.awaitDone, func(ctx context.Context) error {
		return held.Work(ctx, s.Client, queueName, held.Options{}, func(_ context.Context, job held.Job) error {
			s.jobs.arrive(job.Value)
			job.Complete()
			return nil
		})
	})
}

func (s *sensor) workSingly() { s.startSingleWorker()() }

// startBatchWorker runs a program that prints its jobs. finish waits until all jobs are done.
func (s *sensor) startBatchWorker(worker lab.Command) (finish func()) {
	worker.Stdout = s.jobs
	process := lab.Start(s.t, worker)
	return func() {
		s.awaitDone()
		process.Kill()
	}
}

// awaitDone waits until every job has arrived, and the cluster knows that it is done.
func (s *sensor) awaitDone() {
	s.jobs.awaitAll()
	await(s.t, func() error {
		all, err := s.Queues(s.t.Context())
		if slices.ContainsFunc(all.Queues, func(q api.Queue) bool { return q.Name == queueName }) {
			return fmt.Errorf("jobs are left: %+v", all.Queues)
		}
		return err
	})
}

// background runs a reader. finish ends it after awaitEnd has returned.
func (s *sensor) background(awaitEnd func(), read func(context.Context) error) (finish func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var reader sync.WaitGroup
	reader.Go(func() {
		if err := read(ctx); ctx.Err() == nil {
			s.t.Errorf("a reader has ended early: %v", err)
		}
	})
	return func() {
		defer reader.Wait()
		defer cancel()
		awaitEnd()
	}
}
