package systemd

import (
	"fmt"
	"os"
	"testing"
	"time"
)

func TestStopOfAUnitThatIsDown(t *testing.T) {
	f, manager := newFakeSystemd(t)
	u := &Unit{Manager: manager, Name: "db@main.service"}
	f.unit(u.Name).properties["PartOf"] = []string{"db.service"}
	f.unit("db.service").properties["Requires"] = []string{"tunnel.service", "srv.mount", "sysinit.target"}
	listener := f.unit(u.listener())
	heard := func(state string) bool {
		markOf(u.listener()).set()
		listener.become(state)
		at, err := u.Listen(t.Context())
		if again, _ := u.Listen(t.Context()); err != nil || !again.IsZero() || listener.down() {
			t.Errorf("the next call returns %v after %v, and the listener is %s", again, err, listener.Active)
		}
		return !at.IsZero()
	}
	if !heard("inactive/dead") || heard("active/exited") {
		t.Error("a stop must count, and a restart must not")
	}
	if got := fmt.Sprint(listener.properties["PartOf"]); got != "[db@main.service db.service tunnel.service]" {
		t.Errorf("it is a part of %s", got)
	}
	if markOf(u.Name).set(); heard("inactive/dead") {
		t.Error("edgeraft's stop of a unit that it needs counts as that of a person")
	}
	long := time.Now().Add(-time.Minute)
	if err := os.Chtimes(string(markOf(u.Name)), long, long); err != nil {
		t.Fatal(err)
	}
	if !heard("inactive/dead") || markOf(u.Name).isSet() {
		t.Error("a later stop does not count")
	}
}

func TestStartPullsInNoUnitThatWaits(t *testing.T) {
	f, manager := newFakeSystemd(t)
	u := &Unit{Manager: manager, Name: "app.service"}
	f.unit(u.Name).properties["Wants"] = []string{"db.service"}
	f.unit("db.service").properties["Wants"] = []string{"db@main.service"}
	for waiting, refused := range map[string]bool{"db@main.service": true, "other.service": false, u.Name: false} {
		waitingUnits = func() []string { return []string{waiting} }
		f.unit(u.Name).become("inactive/dead")
		if err := u.Start(t.Context()); (err != nil) != refused || f.unit(u.Name).down() != refused {
			t.Errorf("%s waits: %v", waiting, err)
		}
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
