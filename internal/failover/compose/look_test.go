package compose

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// layered returns a project in which app needs db and a migration, and cache needs nothing.
func layered(t *testing.T) *Project {
	t.Helper()
	confined, err := confine([]byte(`{"name":"shop","services":{
		"db":{"restart":"unless-stopped"}, "cache":{"restart":"always"}, "spare":{"scale":0},
		"migrate":{"depends_on":{"db":{"condition":"service_healthy"}}},
		"app":{"restart":"always","depends_on":{"migrate":{"condition":"service_completed_successfully"},"db":{"condition":"service_started"}}}}}`), "shop")
	if err != nil {
		t.Fatal(err)
	}
	p, err := New(service.Spec{Name: "shop"}, confined)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// sightings returns a project with its containers web and db. settings are those of web.
func sightings(t *testing.T, settings, dbSettings string) (p *Project, web, db observation) {
	t.Helper()
	confined, err := confine([]byte(`{"name":"shop","services":{"web":{`+settings+`},"db":{`+dbSettings+`}}}`), "shop")
	if err == nil {
		p, err = New(service.Spec{Name: "shop"}, confined)
	}
	if err != nil {
		t.Fatal(err)
	}
	web.Labels = map[string]string{labelPart: "web"}
	db.Labels = map[string]string{labelPart: "db"}
	return p, web, db
}

func webWith(t *testing.T, settings string) *Project {
	t.Helper()
	p, _, _ := sightings(t, settings, `"scale":0`)
	return p
}

// logOf takes actions with spaces between them. A number is the signal of a kill.
func logOf(actions string) (log []event) {
	for _, action := range strings.Fields(actions) {
		e := event{Action: action}
		if _, err := strconv.Atoi(action); err == nil {
			e.Action = "kill"
			e.Actor.Attributes = map[string]string{"signal": action}
		}
		log = append(log, e)
	}
	return log
}

func TestStateOfAContainer(t *testing.T) {
	const exited = `"State":{"Status":"exited"}`
	for what, c := range map[string]struct {
		details, events string
		want            reconcile.State
	}{
		"healthy":                    {`"State":{"Health":{"Status":"healthy"}}`, "", reconcile.Up},
		"not checked yet":            {`"State":{"Health":{"Status":"starting"}}`, "", reconcile.Changing},
		"unhealthy":                  {`"State":{"Health":{"Status":"unhealthy"}}`, "", reconcile.Unhealthy},
		"unhealthy while it saves":   {`"State":{"Health":{"Status":"unhealthy"}}`, "15", reconcile.Changing},
		"a signal that is no stop":   {`"Config":{"StopSignal":"SIGINT"}`, "15", reconcile.Up},
		"a stop signal as a number":  {`"Config":{"StopSignal":"15"}`, "15", reconcile.Changing},
		"the stop signal of systemd": {`"Config":{"StopSignal":"SIGRTMIN+3"}`, "37", reconcile.Changing},
		"the first real-time signal": {`"Config":{"StopSignal":"rtmin"}`, "34", reconcile.Changing},
		"one of the last":            {`"Config":{"StopSignal":"SIGRTMAX-2"}`, "62", reconcile.Changing},
		"paused":                     {`"State":{"Status":"paused"}`, "", reconcile.Changing},
		"made, and not started":      {`"State":{"Status":"created"}`, "", reconcile.Created},
		"refused by the fence":       {`"State":{"Status":"created","Error":"frozen"}`, "", reconcile.Refused},
		"half removed":               {`"State":{"Status":"dead"}`, "", reconcile.Stopped},
		"crashed":                    {exited, "start", reconcile.Ended},
		"killed":                     {exited, "start 9", reconcile.Ended},
		"stopped for a backup":       {exited, "15 stop", reconcile.Stopped},
		"a crash after a backup":     {exited, "15 stop start", reconcile.Ended},
	} {
		all := make([]observation, 1)
		all[0].details.State.Status = "running"
		if err := json.Unmarshal([]byte("{"+c.details+"}"), &all[0].details); err != nil {
			t.Fatal(err)
		}
		webWith(t, "").addEvents(all, logOf(c.events))
		if got, _ := all[0].state(); got != c.want {
			t.Errorf("%s: %d, want %d", what, got, c.want)
		}
	}
}

func TestSlowStopOutlastsTheLogButNotTheNextStart(t *testing.T) {
	p := webWith(t, "")
	for i, step := range []struct {
		start    int64
		events   string
		stopping bool
	}{{7, "15", true}, {7, "", true}, {3, "", false}} {
		all := make([]observation, 1)
		all[0].details.State.StartedAt = time.Unix(step.start, 0)
		if p.addEvents(all, logOf(step.events)); all[0].stopping() != step.stopping {
			t.Errorf("step %d: %q", i, all[0].signal)
		}
	}
}

func TestSettingsOfTheParts(t *testing.T) {
	for settings, want := range map[string]reconcile.Work{
		``: reconcile.Unstated, `"restart":"no"`: reconcile.Finishes, `"restart":"on-failure:3"`: reconcile.Finishes,
		`"restart":"unless-stopped"`: reconcile.Serves, `"restart":"no","deploy":{"restart_policy":{"condition":"any"}}`: reconcile.Serves,
	} {
		p := webWith(t, settings)
		var published observation
		published.details.HostConfig.PortBindings = map[string][]struct{ HostPort string }{"80/tcp": nil}
		if web := p.settings()[0]; web.Work != want || p.withState(web, published).Work != reconcile.Serves {
			t.Errorf("%s: %+v", settings, web)
		}
	}
	parts := layered(t).settings()
	if len(parts) != 4 || parts[3].Work != reconcile.Awaited {
		t.Fatalf("%+v", parts)
	}
	if want := []reconcile.Need{{Name: "db"}, {Name: "migrate", Until: reconcile.Completed}}; !slices.Equal(parts[0].Needs, want) {
		t.Errorf("app needs %+v", parts[0].Needs)
	}
}

func TestReplacedContainerCountsUntilItHasEnded(t *testing.T) {
	one := func(id, number, state string) observation {
		return observation{container: container{ID: id, State: state, Labels: map[string]string{labelPart: "web", labelNumber: number}}}
	}
	got := replicasOf("web", []observation{one("a", "2", "created"), one("b", "1", "created"), one("c", "2", "running"), one("d", "1", "exited")})
	if len(got) != 2 || got[0].ID+got[1].ID != "bc" {
		t.Errorf("%+v", got)
	}
}

func TestSilentDockerdLeavesAllPartsUnknown(t *testing.T) {
	p, store := blog(t, "1", "1", "1")
	delete(store, "/events")
	parts, _ := p.Look(t.Context(), nil)
	if len(parts) != 2 || parts[0].State != reconcile.Unknown {
		t.Errorf("%+v", parts)
	}
}

func TestPolicyOfAContainer(t *testing.T) {
	for settings, want := range map[string]reconcile.Policy{
		``:                   {Delay: minDelay},
		`"restart":"no"`:     {Delay: minDelay},
		`"restart":"always"`: {Restarts: true, Always: true, AtBoot: true, Delay: minDelay},
		`"deploy":{"restart_policy":{"delay":"5s"}}`:                          {Restarts: true, Always: true, AtBoot: true, Delay: 5 * time.Second},
		`"restart":"always","deploy":{"restart_policy":{"condition":"none"}}`: {Delay: minDelay},
	} {
		if got := webWith(t, settings).settings()[0].Policy; got != want {
			t.Errorf("%s: %+v, want %+v", settings, got, want)
		}
	}
}
