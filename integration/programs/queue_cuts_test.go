package programs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueThroughPowerCuts(t *testing.T) {
	t.Parallel()
	t.Run("UDP", func(t *testing.T) {
		c := &harness.Cluster{T: t, Net: lab.New(t, 3)}
		for i := range 3 {
			c.Agents = append(c.Agents, harness.NewAgent(t, c.Net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521"))
		}
		newWorkshop(c).survive()
	})
	t.Run("Mosquitto", func(t *testing.T) {
		c, _ := harness.ThroughBroker(t, false)
		newWorkshop(c).survive()
	})
}

// workshop is a cluster whose devices each have a card and a process of queueWorkers.
type workshop struct {
	*harness.Cluster
	journal jobJournal
	cards   map[*harness.Agent]*lab.Card
	workers map[*harness.Agent]*lab.Process
	jobs    int // given to the producers so far
}

func newWorkshop(c *harness.Cluster) *workshop {
	w := &workshop{
		Cluster: c, journal: jobJournal(filepath.Join(c.T.TempDir(), "journal")),
		cards: map[*harness.Agent]*lab.Card{}, workers: map[*harness.Agent]*lab.Process{},
	}
	for _, a := range c.Agents {
		w.cards[a] = lab.NewCard(c.T, c.T.TempDir(), 256)
		a.Env = append(a.Env, smallLog, "EDGERAFT_DATA_DIR="+filepath.Join(w.cards[a].Dir, "data"))
	}
	c.Form()
	for _, a := range c.Agents {
		w.startWorkers(a)
	}
	return w
}

func (w *workshop) startWorkers(a *harness.Agent) {
	w.workers[a] = w.Net.Start(a.Number, lab.Command{
		Name: "the workers of " + a.Name(),
		Args: []string{os.Args[0], a.Name(), string(w.journal), a.Path("hold")},
		Env:  append(slices.Clone(a.Env), harness.EnvRole+"="+roleQueueWorkers),
	})
}

func (w *workshop) survive() {
	w.cutDuringWork(w.Others(w.AwaitLeader(w.Agents))[0])
	for range 2 {
		w.cutDuringWork(w.AwaitLeader(w.Agents))
		// Only a cut of all devices shows an acknowledgement that came before its flush.
		w.cutDuringWork(w.Agents...)
	}
	for _, a := range w.Agents {
		awaitQueue(a, api.Queue{})
		if a.MustStatus().Storage.Snapshot == 0 {
			w.T.Errorf("%s has no snapshot", a)
		}
		w.killWorkers(a)
	}
	judge := judgeJobs(w.journal.read(w.T))
	for _, fault := range judge.faults[:min(len(judge.faults), 20)] {
		w.T.Error(fault)
	}
	// Each worker may miss one acknowledgement at each cut, and one at the end.
	missed := (w.jobs/jobsPerCut + 1) * len(w.Agents) * workersPerDevice
	if judge.count(stepPut) != w.jobs || judge.count(stepDone) < w.jobs-missed {
		w.T.Errorf("the journal lacks acknowledgements for %d jobs", w.jobs)
	}
	w.T.Logf("%d puts and %d dones acknowledged, %d attempts cut off, %d faults",
		judge.count(stepPut), judge.count(stepDone), judge.interrupted, len(judge.faults))
}

// cutDuringWork puts jobsPerCut jobs, and cuts the power of the victims after half of them.
func (w *workshop) cutDuringWork(victims ...*harness.Agent) {
	ctx, cancel := context.WithTimeout(w.T.Context(), 5*time.Minute*harness.Slowness)
	var puts sync.WaitGroup
	defer puts.Wait()
	defer cancel()
	end := w.jobs + jobsPerCut
	w.occupy(ctx, victims)
	<-w.produce(ctx, &puts, end)
	w.cutPower(victims)
	if len(victims) == 1 {
		puts.Wait() // the victim falls behind a snapshot
	}
	for _, a := range victims {
		harness.ShellIn(w.T, a.Dir, "rm hold")
		a.Start()
		w.startWorkers(a)
	}
	puts.Wait()
	for _, a := range victims {
		a.AwaitCLI("queue", "list")
	}
}

// occupy puts single jobs until each victim has one that it does not finish.
func (w *workshop) occupy(ctx context.Context, victims []*harness.Agent) {
	for _, a := range victims {
		harness.ShellIn(w.T, a.Dir, "touch hold")
	}
	lab.Eventually(w.T, "each victim holds a job", time.Minute, func() (err error) {
		w.put(ctx, w.jobs)
		w.jobs++
		for _, a := range victims {
			err = errors.Join(err, harness.Lacking(w.workers[a].Log(), "holding"))
		}
		return err
	})
}

func (w *workshop) cutPower(victims []*harness.Agent) {
	for _, a := range victims {
		a.Proc.Pause()
	}
	for _, a := range victims {
		w.killWorkers(a)
		w.journal.add(stepCut, jobStep{Device: a.Name()})
	}
	for _, a := range victims {
		w.cards[a].Fail()
		a.Proc.Kill()
	}
	for _, a := range victims {
		w.cards[a].CutPower()
	}
}

func (w *workshop) killWorkers(a *harness.Agent) {
	if !w.workers[a].Running() {
		w.T.Fatalf("the workers of %s ended by themselves", a)
	}
	w.workers[a].Kill()
}

// produce starts the puts of the jobs before end, and returns a channel that is closed after half of them.
func (w *workshop) produce(ctx context.Context, puts *sync.WaitGroup, end int) <-chan struct{} {
	half := make(chan struct{})
	numbers := make(chan int, jobsPerCut)
	middle := (w.jobs + end) / 2
	for ; w.jobs < end; w.jobs++ {
		numbers <- w.jobs
	}
	close(numbers)
	for range producers {
		puts.Go(func() {
			for n := range numbers {
				w.put(ctx, n)
				if n == middle {
					close(half)
				}
			}
		})
	}
	return half
}

// put tries one device after the other with the same idempotency key, until one acknowledges the job.
func (w *workshop) put(ctx context.Context, n int) {
	value := fmt.Sprint("job ", n)
	var key client.Key
	try := func(agent *client.Client) (id uint64, err error) {
		if key == (client.Key{}) {
			if key, err = agent.NewKey(ctx); err != nil {
				return 0, err
			}
		}
		return agent.WithKey(key).PutJob(ctx, testQueue, []byte(value), client.JobOptions{Attempts: 100})
	}
	for device := n; ctx.Err() == nil; device++ {
		id, err := try(w.Agents[device%len(w.Agents)].Client)
		if err == nil {
			w.journal.add(stepPut, jobStep{ID: fmt.Sprint(id), Value: value})
			return
		}
		if !harness.Pause(ctx, 20*time.Millisecond) {
			w.T.Errorf("put %s: %v", value, err)
		}
	}
}
