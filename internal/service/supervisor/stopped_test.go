package supervisor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
)

// supervised returns the workload of a new supervisor, whose last run had a count of restarts.
func supervised(t *testing.T, dir string, restarts uint64) *workload {
	t.Helper()
	loaded, err := compose.New(service.Spec{Name: "shop"}, []byte(`{"name":"shop","services":{"app":{},"db":{},"seed":{}}}`))
	if err != nil {
		t.Fatal(err)
	}
	w := &workload{project: newProject(loaded, filepath.Join(dir, "ran")), wait: service.WaitFiles{UntilBoot: filepath.Join(dir, "run"), Lasting: filepath.Join(dir, "etc")}}
	w.recallStops(restarts)
	return w
}

func TestStoppedPartOutlastsItsSupervisor(t *testing.T) {
	for what, c := range map[string]struct {
		then func(*workload)
		want []string
	}{
		"nothing":               {func(*workload) {}, []string{"app"}},
		"service add":           {func(w *workload) { w.wait.End() }, nil},
		"the same definition":   {func(w *workload) { w.noteStartOrder(&service.Spec{Restarts: 7}); w.storeWait(nil, 7) }, []string{"app"}},
		"edgeraft has to start": {func(w *workload) { w.noteStartOrder(&service.Spec{Restarts: 8}); w.storeWait(nil, 7) }, nil},
	} {
		dir := t.TempDir()
		w := supervised(t, dir, 7)
		w.project.Load().NoteStop(time.Now().Add(-time.Second), "app")
		w.storeWait(nil, 7)
		if wait := w.wait.Load(); wait.Stands(7) || !wait.Lasts {
			t.Fatalf("db is to run, and app to stay down after a boot: %+v", wait)
		}
		c.then(w)
		if got := supervised(t, dir, 7).project.Load().Stopped().Parts; !slices.Equal(got, c.want) {
			t.Errorf("after %s: %v", what, got)
		}
	}
}

func TestLaterOfStopAndServiceStartCounts(t *testing.T) {
	for after, want := range map[time.Duration]opening{-time.Second: startAll, time.Second: startNothing} {
		w := supervised(t, t.TempDir(), 7)
		w.gap = &gap{restarts: 7}
		w.noteStartOrder(&service.Spec{Restarts: 8})
		w.noteStop(unitStopped, time.Now().Add(after))
		if got := openingAfter(w.wait.Load(), 8, time.Time{}, false); got != want {
			t.Errorf("a stop %v after the start: %d, want %d", after, got, want)
		}
	}
}

func TestRemovedPartOutlastsABoot(t *testing.T) {
	for phase, want := range map[service.Phase]bool{service.Removed: true, service.Suspended: false} {
		awaiting := []service.Condition{{Phase: phase, Policy: service.RestartPolicy{AtBoot: true}}}
		if got := partialWait(awaiting, 7); (got != nil && got.Lasts) != want || got.Stands(7) {
			t.Errorf("in phase %d: %+v", phase, got)
		}
	}
}

func TestDoneJobOutlastsItsSupervisor(t *testing.T) {
	dir := t.TempDir()
	w := supervised(t, dir, 7)
	w.project.Load().RecallJobs([]string{"seed"})
	if err := w.project.recordJobs(); err != nil {
		t.Fatal(err)
	}
	next := supervised(t, dir, 7).project.Load()
	next.NoteStop(time.Now(), "app", "db")
	if stopped := next.Stopped(); !stopped.Whole {
		t.Errorf("the job would run beside %v", stopped.Parts)
	}
}

func TestStopThatTheCardRefusesIsAWarningUntilItIsStored(t *testing.T) {
	for _, file := range []string{"etc", "ran"} {
		dir := t.TempDir()
		obstacle := filepath.Join(dir, file)
		if err := os.Mkdir(obstacle, 0o700); err != nil {
			t.Fatal(err)
		}
		w := supervised(t, dir, 7)
		w.project.Load().RecallJobs([]string{"seed"})
		if got := w.stopWarnings(false); len(got) != 0 {
			t.Errorf("%s, without a stop: %+v", file, got)
		}
		w.project.Load().NoteStop(time.Now(), "app")
		w.storeWait(nil, 7)
		if got := w.stopWarnings(false); len(got) != 1 || !strings.Contains(got[0].Text, obstacle) {
			t.Errorf("%s: %+v", file, got)
		}
		if err := os.Remove(obstacle); err != nil {
			t.Fatal(err)
		}
		w.storeWait(nil, 7)
		if got := w.stopWarnings(false); len(got) != 0 {
			t.Errorf("%s, after the repair: %+v", file, got)
		}
		if err := os.Remove(w.wait.UntilBoot); err != nil {
			t.Fatal(err)
		}
		booted := supervised(t, dir, 7).project.Load()
		if !slices.Equal(booted.Stopped().Parts, []string{"app"}) || !slices.Equal(booted.DoneJobs(), []string{"seed"}) {
			t.Errorf("%s, after a boot: %+v, %v", file, booted.Stopped(), booted.DoneJobs())
		}
	}
}
