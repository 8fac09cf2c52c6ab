package memory

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

func newFile(t *testing.T) *File {
	f := &File{Root: failover.Root(t.TempDir()), Name: "shop"}
	must(t, os.MkdirAll(f.onCard(""), 0o755))
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func withApp(hold reconcile.Reason, start string) reconcile.Memory {
	return reconcile.Memory{Notes: map[string]reconcile.Note{"app": {Hold: hold, LastStart: reconcile.LastStart{Start: start}}}}
}

func expect(t *testing.T, f *File, want reconcile.Memory) {
	t.Helper()
	if got, err := f.Load(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}

func TestCardGetsAStopButNoRestart(t *testing.T) {
	f := newFile(t)
	must(t, f.Store(withApp("", "1")))
	must(t, f.Store(withApp("", "2")))
	expect(t, f, withApp("", "2"))
	must(t, os.RemoveAll(f.inRun("")))
	expect(t, f, withApp("", "1"))
	must(t, f.Store(withApp(reconcile.WasStopped, "2")))
	must(t, os.RemoveAll(f.inRun("")))
	expect(t, f, withApp(reconcile.WasStopped, "2"))
}

func TestStopThatTheCardRefusesLastsUntilItIsStored(t *testing.T) {
	f := newFile(t)
	stopped := withApp(reconcile.WasStopped, "1")
	must(t, os.Remove(f.onCard("")))
	if f.Store(stopped) == nil {
		t.Error("the failure is not reported")
	}
	expect(t, f, stopped)
	must(t, os.Mkdir(f.onCard(""), 0o755))
	must(t, f.Store(stopped))
	must(t, os.RemoveAll(f.inRun("")))
	expect(t, f, stopped)
}

func TestWaitOfAnEarlierReleaseIsInheritedOnce(t *testing.T) {
	parts := []reconcile.Part{{Key: "app", Name: "app"}, {Key: "job", Name: "job", Work: reconcile.Awaited}, {Key: "unit", Unit: true}}
	for wait, want := range map[string]string{
		`{"over":true}`:                       "[  ]",
		`{"over":true,"stopped":"db app"}`:    "[stopped  ]",
		`{"until_choice":true}`:               "[stopped stopped stopped]",
		`{"lasts":true}`:                      "[not_made not_made stopped]",
		`{"unfinished":true}`:                 "[not_made failed stopped]",
		`{"edited":true,"until_choice":true}`: "[edited edited edited]",
	} {
		f := newFile(t)
		must(t, f.Store(reconcile.Memory{})) // before a downgrade
		must(t, os.WriteFile(f.onCard(waitName), []byte(wait), 0o600))
		if _, err := f.Load(); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s is passed over: %v", wait, err)
		}
		m := f.Inherit(reconcile.Facts{Parts: parts}, 7, 0)
		if got := fmt.Sprint([]reconcile.Reason{m.Notes["app"].Hold, m.Notes["job"].Hold, m.Notes["unit"].Hold}); got != want {
			t.Errorf("%s: %s, want %s", wait, got, want)
		}
		must(t, f.Store(m))
		expect(t, f, m)
	}
}
