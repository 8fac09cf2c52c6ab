package integration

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
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	jobsPerCut = 2000
	producers  = 16
	// smallLog makes an agent take a snapshot after 256 KiB of entries.
	smallLog = "EDGERAFT_LIMITS_LOG_BYTES=1048576"
)

func TestQueueThroughPowerCuts(t *testing.T) {
	t.Parallel()
	t.Run("UDP", func(t *testing.T) {
		c := &cluster{t: t, net: lab.New(t, 3)}
		for i := range 3 {
			c.agents = append(c.agents, newAgent(t, c.net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521"))
		}
		newWorkshop(c).survive()
	})
	t.Run("Mosquitto", func(t *testing.T) {
		c, _ := throughBroker(t, false)
		newWorkshop(c).survive()
	})
}

// workshop is a cluster whose devices each have a card and a process of queueWorkers.
type workshop struct {
	*cluster
	journal jobJournal
	cards   map[*agent]*lab.Card
	workers map[*agent]*lab.Process
	jobs    int // given to the producers so far
}

func newWorkshop(c *cluster) *workshop {
	w := &workshop{
		cluster: c, journal: jobJournal(filepath.Join(c.t.TempDir(), "journal")),
		cards: map[*agent]*lab.Card{}, workers: map[*agent]*lab.Process{},
	}
	for _, a := range c.agents {
		w.cards[a] = lab.NewCard(c.t, c.t.TempDir(), 256)
		a.env = append(a.env, smallLog, "EDGERAFT_DATA_DIR="+filepath.Join(w.cards[a].Dir, "data"))
	}
	c.form()
	for _, a := range c.agents {
		w.startWorkers(a)
	}
	return w
}

func (w *workshop) startWorkers(a *agent) {
	w.workers[a] = w.net.Start(a.i, lab.Command{
		Name: "the workers of " + a.name(),
		Args: []string{os.Args[0], a.name(), string(w.journal), a.path("hold")},
		Env:  append(slices.Clone(a.env), envRole+"="+roleQueueWorkers),
	})
}

func (w *workshop) survive() {
	w.cutDuringWork(w.others(w.awaitLeader(w.agents))[0])
	for range 2 {
		w.cutDuringWork(w.awaitLeader(w.agents))
		// Only a cut of all devices shows an acknowledgement that came before its flush.
		w.cutDuringWork(w.agents...)
	}
	for _, a := range w.agents {
		a.awaitQueue(api.Queue{})
		if a.mustStatus().Storage.Snapshot == 0 {
			w.t.Errorf("%s has no snapshot", a)
		}
		w.killWorkers(a)
	}
	judge := judgeJobs(w.journal.read(w.t))
	for _, fault := range judge.faults[:min(len(judge.faults), 20)] {
		w.t.Error(fault)
	}
	// Each worker may miss one acknowledgement at each cut, and one at the end.
	missed := (w.jobs/jobsPerCut + 1) * len(w.agents) * workersPerDevice
	if judge.count(stepPut) != w.jobs || judge.count(stepDone) < w.jobs-missed {
		w.t.Errorf("the journal lacks acknowledgements for %d jobs", w.jobs)
	}
	w.t.Logf("%d puts and %d dones acknowledged, %d attempts cut off, %d faults",
		judge.count(stepPut), judge.count(stepDone), judge.interrupted, len(judge.faults))
}

// cutDuringWork puts jobsPerCut jobs, and cuts the power of the victims after half of them.
func (w *workshop) cutDuringWork(victims ...*agent) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Minute*slowness)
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
		shellIn(w.t, a.dir, "rm hold")
		a.start()
		w.startWorkers(a)
	}
	puts.Wait()
	for _, a := range victims {
		a.awaitCLI("queue", "list")
	}
}

// occupy puts single jobs until each victim has one that it does not finish.
func (w *workshop) occupy(ctx context.Context, victims []*agent) {
	for _, a := range victims {
		shellIn(w.t, a.dir, "touch hold")
	}
	lab.Eventually(w.t, "each victim holds a job", time.Minute, func() (err error) {
		w.put(ctx, w.jobs)
		w.jobs++
		for _, a := range victims {
			err = errors.Join(err, lacking(w.workers[a].Log(), "holding"))
		}
		return err
	})
}

func (w *workshop) cutPower(victims []*agent) {
	for _, a := range victims {
		a.proc.Pause()
	}
	for _, a := range victims {
		w.killWorkers(a)
		w.journal.add(stepCut, jobStep{Device: a.name()})
	}
	for _, a := range victims {
		w.cards[a].Fail()
		a.proc.Kill()
	}
	for _, a := range victims {
		w.cards[a].CutPower()
	}
}

func (w *workshop) killWorkers(a *agent) {
	if !w.workers[a].Running() {
		w.t.Fatalf("the workers of %s ended by themselves", a)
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
		id, err := try(w.agents[device%len(w.agents)].client)
		if err == nil {
			w.journal.add(stepPut, jobStep{ID: fmt.Sprint(id), Value: value})
			return
		}
		if !pause(ctx, 20*time.Millisecond) {
			w.t.Errorf("put %s: %v", value, err)
		}
	}
}
