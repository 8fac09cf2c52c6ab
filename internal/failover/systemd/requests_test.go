package systemd

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

func TestCommandsForAUnitThatIsDown(t *testing.T) {
	for steps, want := range map[string]string{
		"on stop":                     "stop",
		"on start stop":               "start stop",
		"on stop start":               "stop start",
		"on stop start stop":          "start stop",
		"on stop read stop":           "stop stop",
		"start on":                    "",
		"on start off":                "start",
		"on off start stop":           "",
		"on start ownStart":           "start",
		"on ownStart":                 "",
		"on ownStop":                  "",
		"on ownStop read stop":        "stop",
		"on start read supervisor on": "start",
		"on stop supervisor start on": "stop start",
		"on supervisor off stop":      "",
	} {
		f, manager := newFakeSystemd(t)
		u := &Unit{Manager: manager, Name: "db@main.service"}
		db := f.unit(u.Name)
		db.startsAs = "inactive/dead"
		db.become(db.startsAs)
		db.properties["ConditionResult"] = false
		db.properties["PartOf"] = []string{"db.service"}
		f.unit("db.service").properties["ConsistsOf"] = []string{u.Name}
		var got []string
		for step := range strings.FieldsSeq(steps + " read read") {
			var err error
			switch step {
			case "on", "off":
				err = u.Listen(t.Context(), step == "on")
			case "start":
				manager.call(t.Context(), "StartUnit", u.Name)
			case "stop":
				f.stop("db.service")
			case "ownStart":
				_ = u.Start(t.Context()) // the gate is closed
			case "ownStop":
				err = (&Unit{Manager: manager, Name: "db.service"}).Stop(t.Context())
			case "supervisor":
				u = &Unit{Manager: manager, Name: u.Name}
			case "read":
				for _, c := range u.Commands(t.Context()) {
					got = append(got, map[reconcile.Wish]string{reconcile.WishStart: "start", reconcile.WishStop: "stop"}[c.Wish])
				}
			}
			if err != nil {
				t.Fatalf("%s: %v", steps, err)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", steps, got, want)
		}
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
	f.unit(u.Name).properties["ConsistsOf"] = []string{listenerOf(u.Name), "exporter.service"}
	if got := u.followers(t.Context(), stopsWith); len(got) != 1 || got[0] != "exporter.service" {
		t.Errorf("%q", got)
	}
}
