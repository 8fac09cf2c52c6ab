package systemd

import (
	"os"
	"testing"
	"time"
)

func TestStopOfAUnitThatIsDown(t *testing.T) {
	_, manager := newFakeSystemd(t)
	u := &Unit{Manager: manager, Name: "db@main.service"}
	stop := markOf(u.listener())
	if stop.set(); u.TakeStop().IsZero() || !u.TakeStop().IsZero() {
		t.Error("a stop does not count exactly once")
	}
	markOf(u.Name).set()
	if stop.set(); !u.TakeStop().IsZero() {
		t.Error("the stop of a unit that it needs counts as that of a person")
	}
	long := time.Now().Add(-time.Minute)
	if err := os.Chtimes(string(markOf(u.Name)), long, long); err != nil {
		t.Fatal(err)
	}
	if stop.set(); u.TakeStop().IsZero() {
		t.Error("a later stop does not count")
	}
}

func TestListenerIsNoBystander(t *testing.T) {
	f, manager := newFakeSystemd(t)
	u := &Unit{Manager: manager, Name: "db.service"}
	f.unit(u.Name).properties["ConsistsOf"] = []string{u.listener(), "exporter.service"}
	if got := u.markDependents(t.Context(), stopsWith); len(got) != 1 || got[0] != "exporter.service" {
		t.Errorf("%q", got)
	}
}
