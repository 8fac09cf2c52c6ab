package crowd

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

var (
	lasts  = flag.Duration("lasts", time.Minute, "the shortest time under load")
	within = flag.Duration("within", 5*time.Minute, "the time that the reading watches have for their keys")
)

const (
	readers    = 100
	stallers   = 100
	listers    = 32
	putEvery   = 50 * time.Millisecond // on average
	putTimeout = 10 * time.Second
	idleTime   = 10 * time.Second
	goalMiB    = 100
)

// run is one measurement.
type run struct {
	*device
	idleMiB, loadedMiB float64
	loadedFor          time.Duration

	idlePuts, puts, lists tally
	gotKeys               tally // reading watches, until they have the keys
	followed              tally // reading watches that ended after that
	dropped               tally // watches that never read
}

func BenchmarkCrowd(b *testing.B) {
	r := &run{device: startDevice(b)}
	idle, cancel := context.WithTimeout(b.Context(), idleTime)
	defer cancel()
	r.putUntil(idle, &r.idlePuts)
	r.idleMiB = r.peakMiB()
	r.load(b.Context())
	if !r.Process.Running() {
		_ = r.lock.Wait(time.Minute) // it notices only as its lease runs out
	}
	r.print()
	r.judge(b)
}

// putUntil starts puts at random times, since even ones would keep step with the control group's period. A
// put does not wait for earlier ones, and is not cancelled by ctx.
func (r *run) putUntil(ctx context.Context, results *tally) {
	var running sync.WaitGroup
	for ctx.Err() == nil {
		running.Go(func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), putTimeout)
			defer cancel()
			began := time.Now()
			_, err := r.Put(ctx, key(watched, rand.N(keys)), []byte("22.0"), client.PutOptions{})
			results.add(began, err)
		})
		clock.Sleep(ctx, rand.N(2*putEvery))
	}
	running.Wait()
}

func (r *run) load(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	began := time.Now()
	clients.Go(func() { r.putUntil(ctx, &r.puts) })
	for range listers {
		clients.Go(func() { repeat(ctx, r.limitedSocket, list, &r.lists) })
	}
	for range stallers {
		clients.Go(func() { repeat(ctx, r.Socket(), stallWatch, &r.dropped) })
	}
	for range readers {
		clients.Go(func() { r.read(ctx, began) })
	}
	for r.goesOn() {
		clock.Sleep(ctx, pause)
		r.loadedMiB = max(r.loadedMiB, r.peakMiB())
		r.loadedFor = time.Since(began)
	}
	stop()
	clients.Wait()
	r.loadedMiB = max(r.loadedMiB, r.peakMiB())
}

func (r *run) goesOn() bool {
	if !r.Process.Running() {
		return false
	}
	if r.gotKeys.ended() < readers {
		return r.loadedFor < *within
	}
	return r.loadedFor < *lasts
}

func repeat(ctx context.Context, socket string, do func(context.Context, string) error, results *tally) {
	for {
		began := time.Now()
		err := do(ctx, socket)
		if ctx.Err() != nil {
			return
		}
		results.add(began, err)
	}
}

func (r *run) read(ctx context.Context, began time.Time) {
	phase := &r.gotKeys
	err := readWatch(ctx, r.Socket(), func() {
		phase.add(began, nil)
		phase = &r.followed
	})
	if ctx.Err() == nil {
		phase.add(began, err)
	}
}

func (r *run) locksLost() int {
	if r.lock.Running() {
		return 0
	}
	return 1
}

func (r *run) print() {
	rows := []struct {
		name string
		*tally
	}{
		{"put, idle agent", &r.idlePuts},
		{"put, under load", &r.puts},
		{"list on the grant", &r.lists},
		{"reading watch, until it has all keys", &r.gotKeys},
		{"watch that never reads, until it is dropped", &r.dropped},
	}
	fmt.Print("\n| call | done | failed | median | p99 | slowest |\n| --- | --- | --- | --- | --- | --- |\n")
	for _, row := range rows {
		row.print(row.name)
	}
	fmt.Printf("\nTime under load: %.0f s\n", r.loadedFor.Seconds())
	fmt.Printf("Peak resident memory: %.1f MiB (%.1f MiB before the load)\n", r.loadedMiB, r.idleMiB)
	fmt.Printf("Locks lost: %d of 1\n", r.locksLost())
	fmt.Printf("Reading watches with all keys: %d of %d\n", len(r.gotKeys.took), readers)
	if r.followed.failed > 0 {
		fmt.Printf("Of these, %d ended early; the first: %v\n", r.followed.failed, r.followed.first)
	}
	for _, row := range rows {
		if row.failed > 0 {
			fmt.Printf("First failure of %q: %v\n", row.name, row.first)
		}
	}
}

func (r *run) judge(t testing.TB) {
	if !r.Process.Running() {
		t.Errorf("the agent ended after %.1f s under load: %v", r.loadedFor.Seconds(), r.Process.Wait(time.Second))
	}
	if r.loadedMiB >= goalMiB {
		t.Errorf("the agent took %.1f MiB, want less than %d", r.loadedMiB, goalMiB)
	}
	if r.locksLost() > 0 {
		t.Errorf("edgeraft lock ended: %v", r.lock.Wait(time.Second))
	}
	if missing := readers - len(r.gotKeys.took); missing > 0 {
		t.Errorf("%d reading watches lack keys after %.0f s", missing, r.loadedFor.Seconds())
	}
	if failed := r.idlePuts.failed + r.puts.failed; failed > 0 {
		t.Errorf("%d puts failed", failed)
	}
	if len(r.lists.took) == 0 {
		t.Error("no list on the grant succeeded")
	}
}
