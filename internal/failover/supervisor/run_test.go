package supervisor

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// rig is a workload of the fake resources db and app, with plain folders as its gate and slice.
type rig struct {
	*workload
	t       *testing.T
	db, app *fakeResource

	mu     sync.Mutex // also guards the fields of the resources
	calls  []string
	told   runner.Progress
	stored reconcile.Memory
	began  time.Time
}

type fakeResource struct {
	failover.Resource // for the methods that a run does not call
	reconcile.Part
	rig   *rig
	hangs bool // in its start
}

func (f *fakeResource) call(what string, then reconcile.State) {
	f.rig.mu.Lock()
	defer f.rig.mu.Unlock()
	f.rig.calls = append(f.rig.calls, what+" "+f.Name)
	f.State = then
	if passable := f.rig.gate.Passable(); passable == (what == "stop") {
		f.rig.t.Errorf("at the %s of %s, the gate is passable: %t", what, f.Name, passable)
	}
	if !f.rig.stored.Notes[f.Key].StopExplained {
		f.rig.t.Errorf("the %s of %s comes before its record", what, f.Name)
	}
	if then.Active() {
		f.Start += "+"
	}
}

func (f *fakeResource) Stop(context.Context) error {
	f.call("stop", reconcile.Stopped)
	return nil
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, began: time.Now(), workload: &workload{gate: fence.Gate(t.TempDir()), slice: fence.Slice(t.TempDir()), reconciler: newReconciler()}}
	r.db = &fakeResource{rig: r, Part: reconcile.Part{Key: "db", Name: "db", Unit: true, State: reconcile.Stopped}}
	r.app = &fakeResource{rig: r, Part: reconcile.Part{Key: "app", Name: "app", Unit: true, State: reconcile.Stopped}}
	r.app.Needs = []reconcile.Need{{Name: "db", Optional: true}}
	r.resources = []failover.Resource{r.db, r.app}
	r.writeGroup("cgroup.freeze", "0")
	return r
}

// reconcilingRig also runs the reconciler.
func reconcilingRig(t *testing.T, waits bool) *rig {
	r := newRig(t)
	go r.reconciler.run(t.Context(), &fakeDevice{rig: r, waits: waits})
	return r
}

type fakeDevice struct {
	*rig
	waits bool
	run   *run
}

func (d *fakeDevice) gather(_ context.Context, f *reconcile.Facts, _ *reconcile.Memory) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f.Now = time.Minute + time.Since(d.began)
	f.OnStopWait = d.waits
	f.Parts = []reconcile.Part{d.db.Part, d.app.Part}
	if d.run = d.current.Load(); d.run != nil {
		f.Role = d.run.role()
		f.Token = d.run.token
	}
}

func (d *fakeDevice) store(m reconcile.Memory) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stored = m
	return nil
}

func (d *fakeDevice) follow(_ context.Context, r round) bool {
	if d.run != nil {
		d.run.follow(r)
	}
	return false
}

func (d *fakeDevice) act(ctx context.Context, a reconcile.Action) error {
	part := map[string]*fakeResource{"db": d.db, "app": d.app}[a.Parts[0].Key]
	part.call("start", reconcile.Up)
	if part.hangs {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (*fakeDevice) announce(_ context.Context, _, _ *round) {}

func (r *rig) writeGroup(file, text string) {
	if err := os.WriteFile(filepath.Join(string(r.slice), file), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) isFrozen() bool {
	text, _ := os.ReadFile(filepath.Join(string(r.slice), "cgroup.freeze"))
	return string(text) == "1"
}

// start returns when the run waits. wait returns its end.
func (r *rig) start() (p runner.Process, wait func() runner.Exit) {
	const hour = 3600_000
	p, err := r.Start(1, held.Now()+hour)
	if err != nil {
		r.t.Fatal(err)
	}
	ended := make(chan runner.Exit, 1)
	go func() {
		for {
			select {
			case progress := <-p.Progress():
				r.mu.Lock()
				r.told = progress
				r.mu.Unlock()
			case exit := <-p.Ended():
				ended <- exit
				return
			}
		}
	}()
	synctest.Wait()
	return p, func() runner.Exit { return <-ended }
}

// after makes a change, and lets fake time pass.
func (r *rig) after(d time.Duration, change func()) {
	r.mu.Lock()
	change()
	r.mu.Unlock()
	r.reconciler.changed.Wake()
	<-time.After(d)
	synctest.Wait()
}

// expect compares the calls since the last time, without repetitions, and the last progress.
func (r *rig) expect(calls string, told runner.Progress) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Join(slices.Compact(r.calls), ", "); got != calls || r.told != told {
		r.t.Errorf("got %q and %+v, want %q and %+v", got, r.told, calls, told)
	}
	r.calls = nil
}

var isUp = runner.Progress{Up: true}

func TestRunRestartsOnlyThePartThatEnded(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := reconcilingRig(t, false)
		p, wait := r.start()
		r.expect("start db, start app", isUp)
		r.after(time.Minute, func() { r.app.State = reconcile.Ended })
		r.expect("start app", isUp)
		p.Signal(syscall.SIGTERM)
		if exit := wait(); exit != (runner.Exit{}) || r.gate.Deadline() != 0 {
			t.Errorf("%+v, with a lease until %d", exit, r.gate.Deadline())
		}
		r.expect("stop app, stop db", isUp)
	})
}

func TestStopOutlastsARunButTheEndOfThatRunDoesNot(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := reconcilingRig(t, true)
		p, wait := r.start()
		r.app.State = reconcile.Stopped // the reconciler has not looked yet
		p.Signal(syscall.SIGTERM)
		wait()
		r.expect("start db, start app, stop app, stop db", isUp)
		p, wait = r.start()
		r.expect("start db", runner.Progress{Detail: "app was stopped, and waits for `systemctl start`", Why: reason.Reason{Cause: api.CauseAwaitsPerson}})
		p.Allow(0)
		wait()
	})
}

func TestEndOfARunCancelsAStart(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := reconcilingRig(t, false)
		r.db.hangs = true
		p, wait := r.start()
		p.Signal(syscall.SIGTERM)
		wait()
		r.expect("start db, stop app, stop db", runner.Progress{Detail: "db starts"})
		if !r.reconciler.refresh(t.Context()).atRest() {
			t.Error("the start goes on")
		}
	})
}

func TestEndOfARun(t *testing.T) {
	for what, c := range map[string]struct {
		change func(*rig, runner.Process)
		want   runner.Exit
	}{
		"a person stops a unit": {func(r *rig, _ runner.Process) { r.app.State = reconcile.Stopped }, runner.Exit{Err: reconcile.ErrHandedOver, Final: true}},
		"the lease ends":        {func(r *rig, p runner.Process) { r.app.State = reconcile.Ended; p.Allow(0) }, runner.Exit{}},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			r := reconcilingRig(t, false)
			p, wait := r.start()
			r.expect("start db, start app", isUp)
			r.after(0, func() { c.change(r, p) })
			if exit := wait(); exit != c.want || slices.Contains(r.calls, "start app") {
				t.Errorf("%s: %+v after %q", what, exit, r.calls)
			}
		})
	}
}

func TestNoPauseWhileAPartStarts(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := reconcilingRig(t, false)
		p, wait := r.start()
		for state, want := range map[reconcile.State]bool{reconcile.Up: true, reconcile.Changing: false, reconcile.Ended: true} {
			r.after(0, func() { r.app.State = state })
			resume := r.Pause()
			if r.isFrozen() != want {
				t.Errorf("in state %d, the slice is frozen: %t", state, !want)
			}
			resume()
		}
		p.Allow(0)
		wait()
	})
}

func TestRestartWaitsForTheEndOfAPause(t *testing.T) {
	r := freezingRun(t)
	go r.workload.Pause()()
	err := r.thawed(func() error {
		defer r.workload.Pause()()
		if r.slice.Frozen() {
			return errors.New("a part starts in a frozen slice")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
