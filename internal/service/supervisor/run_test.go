package supervisor

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/fence"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// rig is a workload of the fake resources db and app, with plain folders as its gate and slice.
type rig struct {
	*workload
	t       *testing.T
	db, app *fakeResource

	mu    sync.Mutex // also guards the fields of the resources
	calls []string
	told  runner.Progress
	alone bool // no standby is ready

	onStopWait bool
}

type fakeResource struct {
	service.Resource // for the methods that a run does not call
	rig              *rig
	name             string
	phase            service.Phase
	startsAs         service.Phase
	err              error     // of Start and Conditions
	refusal          error     // of a restart
	tried            time.Time // a person's start was refused
}

func (f *fakeResource) RefusedStart(context.Context) time.Time {
	f.rig.mu.Lock()
	defer f.rig.mu.Unlock()
	return f.tried
}

func (f *fakeResource) call(what string, then service.Phase) error {
	f.rig.mu.Lock()
	defer f.rig.mu.Unlock()
	f.rig.calls = append(f.rig.calls, what+" "+f.name)
	f.phase = then
	if passable := f.rig.gate.Passable(); passable == (what == "stop") {
		f.rig.t.Errorf("at the %s of %s, the gate is passable: %t", what, f.name, passable)
	}
	return f.err
}

func (f *fakeResource) Start(context.Context) error { return f.call("start", f.startsAs) }
func (f *fakeResource) Stop(context.Context) error  { return f.call("stop", service.Halted) }

func (f *fakeResource) Conditions(context.Context) ([]service.Condition, error) {
	f.rig.mu.Lock()
	defer f.rig.mu.Unlock()
	refusal := f.refusal
	return []service.Condition{{
		Part: f.name, Phase: f.phase, Detail: f.name + " ended", Policy: always,
		Restart: func(context.Context) error {
			if refusal != nil {
				return refusal
			}
			return f.call("restart", f.startsAs)
		},
		LastWords: func(context.Context) string { return "no room" },
	}}, f.err
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, workload: &workload{gate: fence.Gate(t.TempDir()), slice: fence.Slice(t.TempDir()), changed: make(chan struct{}, 1)}}
	r.db = &fakeResource{rig: r, name: "db"}
	r.app = &fakeResource{rig: r, name: "app"}
	r.resources = []service.Resource{r.db, r.app}
	r.wait = service.WaitFiles{UntilBoot: t.TempDir() + "/wait", Lasting: t.TempDir() + "/wait"}
	r.waits = func() bool { return r.onStopWait }
	r.packagesChanging = func() bool { return false }
	r.canMove = func(context.Context) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return !r.alone
	}
	r.writeGroup("cgroup.freeze", "0")
	return r
}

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
	r.changed.Wake()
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
		r := newRig(t)
		p, wait := r.start()
		r.expect("start db, start app", isUp)
		r.after(time.Minute, func() { r.app.phase = service.Ended })
		r.expect("restart app", isUp)
		p.Signal(syscall.SIGTERM)
		if exit := wait(); exit != (runner.Exit{}) || r.gate.Deadline() != 0 {
			t.Errorf("%+v, with a lease until %d", exit, r.gate.Deadline())
		}
		r.expect("stop app, stop db", isUp)
	})
}

func TestCrashLoopGetsItsGraceOnce(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.app.startsAs = service.Ended
		for i, patient := range []bool{true, false, true} {
			_, wait := r.start()
			if exit := wait(); exit.Restarts != restartsAlone || exit.Final || (exit.Looped >= startGrace) != patient {
				t.Errorf("run %d: %+v", i, exit)
			}
			r.expect("start db, start app, restart app, stop app, stop db", runner.Progress{Failing: true, Detail: "app ended"})
		}
	})
}

func TestCrashLoopWithoutStandbySparesTheOtherParts(t *testing.T) {
	for _, db := range []service.Phase{service.Up, service.Changing} {
		testenv.Bubble(t, func(t *testing.T) {
			r := newRig(t)
			r.alone = true
			r.db.startsAs = db
			r.app.startsAs = service.Ended
			fails := runner.Progress{Failing: true, Detail: "app ended"}
			_, wait := r.start()
			wait()
			r.expect("start db, start app, restart app, stop app, stop db", fails)

			_, wait = r.start()
			r.after(10*time.Minute, func() {})
			r.expect("start db, start app, restart app", fails)
			r.after(2*maxDelay, func() { r.alone = false })
			r.expect("restart app, stop app, stop db", fails)
			if exit := wait(); exit.Restarts != restartsAlone {
				t.Errorf("%+v", exit)
			}
		})
	}
}

func TestCrashLoopWithNoPartToSpareRestartsTheService(t *testing.T) {
	for _, db := range []service.Phase{service.Done, service.Ended} {
		testenv.Bubble(t, func(t *testing.T) {
			r := newRig(t)
			r.alone = true
			r.db.startsAs = db
			r.app.startsAs = service.Ended
			for i := range 2 {
				p, wait := r.start()
				late := time.AfterFunc(2*startGrace, func() { p.Signal(syscall.SIGTERM) })
				if exit := wait(); !late.Stop() || exit.Restarts != restartsAlone {
					t.Errorf("run %d beside a part in phase %d: %+v", i, db, exit)
				}
			}
		})
	}
}

func TestPartThatCannotStartSparesTheOthersWithoutStandby(t *testing.T) {
	broken := errors.New("app did not start")
	for what, c := range map[string]struct {
		change func(*rig)
		calls  string
		told   runner.Progress
	}{
		"it is repaired":    {func(r *rig) { r.app.err = nil }, "start db, start app", isUp},
		"a standby comes":   {func(r *rig) { r.alone = false }, "start db, start app, stop app, stop db", runner.Progress{Detail: broken.Error()}},
		"nothing else runs": {func(r *rig) { r.writeGroup("cgroup.events", "populated 0") }, "start db, start app, stop app, stop db", runner.Progress{Detail: broken.Error()}},
	} {
		t.Run(what, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				r := newRig(t)
				r.alone = true
				r.app.err = broken
				_, wait := r.start()
				wait()
				r.expect("start db, start app, stop app, stop db", runner.Progress{Detail: broken.Error()})

				r.writeGroup("cgroup.events", "populated 1")
				p, wait := r.start()
				r.after(10*time.Minute+maxDelay/2, func() {})
				if slices.Contains(r.calls, "stop db") || len(r.calls) > 40 || !r.told.Failing || r.pausable.Load() == nil {
					t.Errorf("%+v after %q", r.told, r.calls)
				}
				r.after(maxDelay, func() { r.calls = nil; c.change(r) })
				r.expect(c.calls, c.told)
				r.writeGroup("cgroup.events", "populated 0")
				p.Allow(0)
				wait()
			})
		})
	}
}

func TestEndOfARun(t *testing.T) {
	silence := errors.New("no answer")
	for what, c := range map[string]struct {
		change func(*rig, runner.Process)
		want   runner.Exit
	}{
		"a person stops a unit":  {func(r *rig, _ runner.Process) { r.app.phase = service.Halted }, runner.Exit{Err: errHalted, Final: true}},
		"no answer, and no life": {func(r *rig, _ runner.Process) { r.app.err = silence }, runner.Exit{Err: silence}},
		"the lease ends":         {func(r *rig, p runner.Process) { r.app.phase = service.Ended; p.Allow(0) }, runner.Exit{}},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			r := newRig(t)
			p, wait := r.start()
			r.after(0, func() { c.change(r, p) })
			if exit := wait(); exit != c.want || slices.Contains(r.calls, "restart app") {
				t.Errorf("%s: %+v after %q", what, exit, r.calls)
			}
		})
	}
}

func TestOnlyAnOlderImageMakesARefusedRestartFinal(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		_, wait := r.start()
		r.expect("start db, start app", isUp)
		r.after(time.Second, func() { r.app.phase = service.Ended; r.app.refusal = errors.New("dockerd does not answer") })
		r.after(time.Minute, func() { r.app.refusal = nil })
		r.expect("restart app", isUp)
		r.after(0, func() { r.app.phase = service.Ended; r.app.refusal = service.OlderImageError{} })
		if exit := wait(); !errors.As(exit.Err, new(service.OlderImageError)) {
			t.Errorf("%+v", exit)
		}
	})
}

func TestSilenceOfSystemdEndsNoLivingService(t *testing.T) {
	for events, phase := range map[string]service.Phase{"populated 1": service.Up, "populated 0": service.Done} {
		testenv.Bubble(t, func(t *testing.T) {
			r := newRig(t)
			r.writeGroup("cgroup.events", events)
			r.app.startsAs = phase
			p, wait := r.start()
			r.after(time.Hour, func() { r.app.err = errors.New("no answer") })
			r.expect("start db, start app", isUp)
			r.writeGroup("cgroup.events", "populated 0")
			p.Allow(0)
			wait()
		})
	}
}

func TestNoPauseWhileAPartStarts(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		p, wait := r.start()
		for phase, want := range map[service.Phase]bool{service.Up: true, service.Changing: false, service.Suspended: true} {
			r.after(0, func() { r.app.phase = phase })
			resume := r.Pause()
			if r.isFrozen() != want {
				t.Errorf("in phase %d, the slice is frozen: %t", phase, !want)
			}
			resume()
		}
		p.Allow(0)
		wait()
	})
}

func TestRestartWaitsForTheEndOfAPause(t *testing.T) {
	r := newRig(t)
	running := &run{workload: r.workload}
	r.pausable.Store(running)
	resume := r.Pause()
	go func() {
		for r.pausable.Load() != nil {
			runtime.Gosched()
		}
		resume()
	}()
	err := running.thawed(t.Context(), func(context.Context) error {
		defer r.Pause()()
		if r.isFrozen() {
			return errors.New("a part starts in a frozen slice")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// A restart of the whole service would start the stopped part under the hands of a person.
func TestStoppedPartOutlastsTheCrashLoopOfAnother(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.onStopWait = true
		p, wait := r.start()
		r.after(10*time.Minute, func() {})
		r.expect("start db, start app", isUp)
		r.after(10*time.Minute, func() {
			r.db.phase = service.Halted
			r.app.phase = service.Ended
			r.app.startsAs = service.Ended
		})
		r.expect("restart app", runner.Progress{Detail: "db ended, and waits for `systemctl start`", Why: forPerson})
		r.after(time.Minute, func() {
			r.db.phase = service.Up
			r.app.startsAs = service.Up
		})
		r.expect("restart app", isUp)
		p.Signal(syscall.SIGTERM)
		wait()
	})
}
