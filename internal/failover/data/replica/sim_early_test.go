package replica_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
)

// earlyProgram has a process only while one that a person has started waits for the lock.
type earlyProgram struct{ frozen atomic.Bool }

func (*earlyProgram) Pause() (resume func()) { return func() {} }

func (p *earlyProgram) Processes() []int {
	if p.frozen.Load() {
		return []int{math.MaxInt32}
	}
	return nil
}

// startByHand lets the program write these files before its device has the lock, and returns the verdict on that.
func (w *world) startByHand(d *device, files map[string]int) error {
	d.resumedAt = nextFileTime()
	d.early.frozen.Store(true)
	d.editedAt = time.Now()
	w.provide(d, files)
	w.mu.Unlock()
	defer w.mu.Lock()
	return d.agent.replica.AdmitStarted(context.Background())
}

func TestStartByHandContinuesOnTheLastHolder(t *testing.T) {
	for name, change := range map[string]func(*world, *device){"as it was": func(*world, *device) {}, "emptied": (*world).clear, "new": (*world).renew} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{}, ledger, func(w *world, a, _ *device) {
				w.stopService()
				change(w, a)
				w.must(w.startByHand(a, map[string]int{"migration": 500}))
				w.meant(a)
				w.startService()
				w.awaitRun(a)
				a.early.frozen.Store(false)
				w.settle()
				w.expectEverywhere(w.judge.last.state)
				if len(a.report.Warnings) > 0 {
					w.fail("the warnings are %v", a.report.Warnings)
				}
			})
		})
	}
}

func TestStartByHandOnAnEmptyDiskDoesNotCount(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		w.stopService()
		w.mountEmptyDisk(a)
		w.sleep(time.Minute)
		if _, lacks := a.agent.replica.LacksFolders(); !lacks {
			w.fail("the device does not wait for a restore")
		}
		if err := w.startByHand(a, map[string]int{"fresh": 10}); !errors.Is(err, store.ErrVacant) {
			w.fail("the start is admitted: %v", err)
		}
		a.early.frozen.Store(false)
		w.sleep(time.Minute)
		w.startService()
		w.awaitRun(b) // the judge checks the state
	})
}

func TestCopyDoesNotChangeUnderAProgram(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.stopService()
		b.early.frozen.Store(true)
		r := b.agent.replica
		w.mu.Unlock()
		errs := []error{r.AdmitStarted(context.Background()), r.Take(context.Background(), 99, false)}
		w.mu.Lock()
		for _, err := range errs {
			if err == nil || !strings.Contains(err.Error(), "last run on another device") {
				w.fail("a standby continues the program: %v", err)
			}
		}
	})
}
