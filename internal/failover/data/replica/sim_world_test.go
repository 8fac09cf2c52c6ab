package replica_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

var wholeTrace = flag.Bool("trace", false, "print the whole trace, also of a run that passes")

const (
	lockName = "app"
	maxLoss  = 5 * time.Second
	ttl      = 3 * time.Second
	// patience is the time in which devices that have power and room must reach any goal.
	patience = 90 * time.Second
	// traceLines is the part of the trace that a failure prints.
	traceLines = 120
)

// setup is what differs between worlds before the first step.
type setup struct {
	allowedLoss  time.Duration // in place of maxLoss
	seed         uint64
	devices      int
	journalBytes int64  // 0 stands for the product's default
	copyBytes    int64  // the same; a small one makes the saved states borrow
	folderPrefix string // of the last name of each folder
	// ext4 gives cards that lose unflushed writes. Those of tmpfs can be filled and damaged instead.
	ext4 bool
}

// world is a cluster in a synctest bubble. The test's goroutine, the driver, runs only while all others are
// blocked. So each of its steps is atomic, and happens at an exact instant.
type world struct {
	setup
	t       *testing.T
	rand    *rand.Rand // only for the driver
	began   time.Time
	dir     string
	scratch card
	alive   context.Context // of the tasks
	tasks   sync.WaitGroup  // of the cluster

	// mu guards all state of the harness. The driver holds it except while it waits.
	mu      sync.Mutex
	devices []*device
	cluster cluster
	judge   judge
	ways    ways
	names   int // that the program has made up
	trace   []string
	verdict string // the first violation
}

// simulate runs a story in a new world, whose devices are off and have empty folders.
func simulate(t *testing.T, s setup, story func(*world)) {
	testenv.Root(t)
	s.allowedLoss = cmp.Or(s.allowedLoss, maxLoss)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// Files get their times from the real clock, which the fake one must not be behind.
	start := time.Now().Truncate(time.Hour).Add(2 * time.Hour)
	testenv.BubbleAt(t, start, 3*24*time.Hour, func(t *testing.T) {
		w := &world{setup: s, t: t, rand: rand.New(rand.NewPCG(s.seed, 0)), began: time.Now(), dir: dir}
		w.cluster = newCluster()
		w.judge = newJudge()
		w.ways = newWays()
		var stop context.CancelFunc
		w.alive, stop = context.WithCancel(context.Background())
		defer w.tasks.Wait()
		defer stop()
		w.mu.Lock()
		defer w.end()
		w.appendEntry(raft.EntryNoOp, nil)
		w.tasks.Go(w.lead)
		w.scratch = card(filepath.Join(dir, "scratch"))
		w.must(w.scratch.mount())
		for _, name := range []string{"a", "b", "c"}[:cmp.Or(s.devices, 3)] {
			d := newDevice(w, name)
			w.must(d.medium.mount())
			w.devices = append(w.devices, d)
			w.must(os.Mkdir(d.folder, 0o755))
			w.must(d.card.flush())
		}
		story(w)
		w.judgeLosses()
		w.sleep(0)
	})
}

func (w *world) end() {
	trace := w.trace
	for _, d := range w.devices {
		if err := cmp.Or(d.powerOff(), d.medium.unmount()); err != nil {
			w.t.Error(err)
		}
	}
	if err := w.scratch.unmount(); err != nil {
		w.t.Error(err)
	}
	w.mu.Unlock()
	if !*wholeTrace {
		trace = trace[max(0, len(trace)-traceLines):]
	}
	if *wholeTrace || w.t.Failed() {
		w.t.Log("\n" + strings.Join(trace, "\n"))
	}
}

// note adds a line to the trace. The caller holds mu.
func (w *world) note(format string, args ...any) {
	line := strings.ReplaceAll(fmt.Sprintf(format, args...), w.dir, "")
	w.trace = append(w.trace, fmt.Sprintf("%9.3f %s", time.Since(w.began).Seconds(), line))
}

// violate makes the driver end the test. The caller holds mu.
func (w *world) violate(format string, args ...any) {
	w.note("VIOLATION "+format, args...)
	w.verdict = cmp.Or(w.verdict, strings.ReplaceAll(fmt.Sprintf(format, args...), w.dir, ""))
}

// fail is violate for the driver.
func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.violate(format, args...)
	w.t.Fatalf("seed %d: %s", w.seed, w.verdict)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.fail("%v", err)
	}
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// yield lets the devices run during wait, and then until all of them are blocked.
func (w *world) yield(wait func()) {
	w.mu.Unlock()
	defer w.mu.Lock()
	wait()
	synctest.Wait()
}

func (w *world) sleep(d time.Duration) {
	w.t.Helper()
	w.yield(func() { time.Sleep(d) })
	if w.verdict != "" {
		w.t.Fatalf("seed %d: %s", w.seed, w.verdict)
	}
}

// within reports whether a goal is reached in time.
func (w *world) within(limit time.Duration, reached func() bool) bool {
	w.t.Helper()
	for deadline := time.Now().Add(limit); !reached(); w.sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

func (w *world) await(goal string, reached func() bool) {
	w.t.Helper()
	if !w.within(patience, reached) {
		w.fail("after %v, this is still not so: %s", patience, goal)
	}
}

// command runs what a person types on a device. meanwhile may be nil.
func (w *world) command(on *device, run func(context.Context, *agent) error, meanwhile func()) (err error) {
	w.t.Helper()
	a := on.agent
	ctx, cancel := context.WithTimeout(a.power, patience)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = run(ctx, a)
	}()
	if meanwhile != nil {
		meanwhile()
	}
	w.yield(func() { <-done })
	w.sleep(0)
	return err
}

func (w *world) where(is func(*device) bool) []*device {
	return slices.DeleteFunc(slices.Clone(w.devices), func(d *device) bool { return !is(d) })
}

// pick returns a random element, or the zero value.
func pick[T any](w *world, among []T) (one T) {
	if len(among) == 0 {
		return one
	}
	return among[w.rand.IntN(len(among))]
}

func (w *world) chance(oneIn int) bool { return w.rand.IntN(oneIn) == 0 }

func (w *world) upTo(limit time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(limit.Milliseconds())) * time.Millisecond
}

// pause sleeps in any goroutine but the driver, and reports whether ctx has lasted.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// origin marks the exports of the simulation.
var origin = archive.Origin{Cluster: "simulated", Service: lockName}
