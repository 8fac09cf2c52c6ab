package install

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func units(names ...string) Options { return Options{Units: &names} }

func TestAddAndRemove(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t)
	w.expect(w.add(units("db", "wiki")), "")
	w.expect(w.said, "Defined for the cluster: wiki --unit=db.service --unit=wiki.service", "wiki runs here.")
	w.expect(w.files(), "db.service.d/zz-edgeraft-service.conf", "multi-user.target.wants/edgeraft-service@wiki.service", "services/wiki/service.json")
	w.expect(strings.Join(w.calls, ", "), "stop wiki.service, stop db.service, reload, start edgeraft-service@wiki.service")
	if info, err := os.Stat(w.device.Root.Path(failover.AcceptedFile("wiki"))); err != nil || info.Mode() != 0o600 {
		t.Errorf("other users may read the definition: %v, %v", info, err)
	}
	if err := w.device.Remove(t.Context(), "wiki"); err != nil || w.files() != "" || w.spec != nil {
		t.Errorf("%v; left are %+v and %s", err, w.spec, w.files())
	}
}

func TestRefusalAndDryRunChangeNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "wiki.service")
	w.expect(w.add(units("wiki", "missing")), "there is no such unit. Nothing was changed")
	w.expect(w.add(Options{DryRun: true}), "")
	w.expect(w.said, "Would define for the cluster: wiki", "Step: stop wiki.service", "zz-edgeraft-service.conf", "Step: start wiki under its lock")
	if w.files() != "" || w.spec != nil || len(w.calls) > 0 || !w.active["wiki.service"] {
		t.Errorf("%+v, %v, %s", w.spec, w.calls, w.files())
	}
}

func TestFailedFirstAddStartsWhatRan(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for says, o := range map[string]Options{"wiki is failing: exit code 7": units("db", "broken"), "systemd refuses": units("db", "wiki")} {
		w := newWorld(t, "db.service")
		w.refuses = func(call string) bool { return says == "systemd refuses" && strings.HasPrefix(call, "start edgeraft") }
		w.expect(w.add(o), says, "The change is undone")
		if last := w.calls[len(w.calls)-1]; w.files() != "" || w.spec != nil || last != "start db.service" {
			t.Errorf("%+v, %v, %s", w.spec, w.calls, w.files())
		}
	}
}

func TestFailedChangeReturnsToTheDefinitionBefore(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t)
	w.expect(w.add(units("db", "wiki")), "")
	before := w.files()
	first := w.startRequest()
	w.expect(w.add(units("db", "broken")), "exit code 7. The change is undone")
	if w.startRequest() == first {
		t.Error("the parts of the earlier definition are not asked to start")
	}
	if w.files() != strings.Replace(before, first, w.startRequest(), 1) || !slices.Equal(w.spec.Units, []string{"db.service", "wiki.service"}) || w.holder != "here" {
		t.Errorf("%+v on %q, with %s", w.spec, w.holder, w.files())
	}
}

func TestFailedChangeFromAStandbyIsUndoneForTheCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t)
	w.expect(w.add(units("db", "wiki")), "")
	w.spec.Units = []string{"db.service", "broken.service"}
	w.spec.Prefer = "attic"
	w.expect(w.add(Options{}), "exit code 7. The change is undone")
	if !slices.Equal(w.spec.Units, []string{"db.service", "wiki.service"}) || w.spec.Prefer != "attic" {
		t.Errorf("%+v", w.spec)
	}
}

// Its unprotected copy would run beside the holder.
func TestFailedAddOnAStandbyStartsNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "wiki.service")
	w.spec = &service.Spec{Name: "wiki", Units: []string{"wiki.service"}}
	w.holder = "attic"
	w.refuses = func(call string) bool { return call == "reload" }
	if w.expect(w.add(Options{}), "type the command again"); w.active["wiki.service"] || w.spec == nil {
		t.Errorf("%v, %+v", w.calls, w.spec)
	}
	w.refuses = func(string) bool { return false }
	w.expect(w.add(Options{}), "")
	w.expect(w.said, "wiki runs on attic. This device is a ready standby.", "it goes last, because it lacks /etc/x")
}

func TestChangeOnAStandbyIsCalledUntried(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.spec = &service.Spec{Name: "wiki", Units: []string{"wiki.service"}}
	w.holder = "attic"
	if w.expect(w.add(Options{Prefer: new("attic")}), ""); strings.Contains(w.said, "untried") {
		t.Error(w.said)
	}
	w.expect(w.add(Options{Check: new("date")}), "")
	w.expect(w.said, "this change is untried")
}

func TestAcceptedDifferenceRestartsNothing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t)
	w.expect(w.add(Options{Check: new("true")}), "")
	if w.expect(w.add(Options{Meant: &[]string{"/etc/wiki/", "TZ"}}), ""); len(w.calls) > 0 || !slices.Equal(w.spec.Meant, []string{"/etc/wiki", "TZ"}) {
		t.Errorf("%v, %v", w.calls, w.spec.Meant)
	}
	w.expect(w.add(Options{Check: new("date")}), "")
	w.expect(w.said+strings.Join(w.calls, ", "), "for all devices, this ends --check=true", "start edgeraft-service@wiki")
}

func TestContainersOfAPersonAreNotRestarted(t *testing.T) {
	for what, c := range map[string]struct {
		byHand, restarts bool
		state, check     string
	}{
		"made from the present files": {byHand: true, state: api.ServiceRunning},
		"in a migration":              {byHand: true, state: api.ServiceStarting},
		"just repaired":               {byHand: true, state: api.ServiceFailing},
		"with a new option":           {byHand: true, state: api.ServiceRunning, check: "true", restarts: true},
		"made from earlier files":     {state: api.ServiceRunning, restarts: true},
	} {
		d := &draft{device: "here", byHand: c.byHand, resolved: []byte("{}"), before: api.Service{Device: "here", State: c.state}}
		d.previous = &failover.Accepted{Spec: service.Spec{ComposeSum: "old"}}
		d.Spec = service.Spec{ComposeSum: "new", Check: c.check}
		accepted, err := d.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if got := d.restarts([]file{{text: d.resolved}, {text: accepted}}); got != c.restarts {
			t.Errorf("%s: restarts is %v", what, got)
		}
	}
}

func TestChangesOfAProject(t *testing.T) {
	other := profile.Differences{{Weight: profile.OtherData, Subject: "x", Text: "other data"}}
	for what, c := range map[string]struct {
		changes      compose.Changes
		holds, named bool
		meant        []string
		refusal      string
	}{
		"an outsider":                {changes: compose.Changes{Outsiders: other[:1]}, refusal: "add: --accept x"},
		"an accepted outsider":       {changes: compose.Changes{Outsiders: profile.Differences{{Subject: "x"}}}, meant: []string{"x"}},
		"an unknown container":       {changes: compose.Changes{Unknown: other}, named: true, refusal: "cd /srv/a && sudo docker compose --file a.yml up -d"},
		"other data on the holder":   {changes: compose.Changes{Remounts: other}, holds: true, refusal: "add: --compose /srv/a/a.yml"},
		"other data, confirmed":      {changes: compose.Changes{Remounts: other}, holds: true, named: true},
		"other options":              {changes: compose.Changes{Outdated: []string{"a-web-1"}}, refusal: "add --accept a-web-1"},
		"a part that never ran":      {changes: compose.Changes{Running: []string{"web"}, Idle: []string{"reset"}}, named: true, refusal: "would start reset"},
		"a new project":              {changes: compose.Changes{Idle: []string{"web"}}, named: true},
		"a repair on a standby":      {changes: compose.Changes{Remounts: other}},
		"another file on the holder": {changes: compose.Changes{Remounts: profile.Differences{{Text: "conf"}}}, holds: true},
	} {
		d := &draft{device: "here", namesCompose: c.named}
		d.Spec = service.Spec{Compose: "/srv/a/a.yml", Meant: c.meant}
		if c.holds {
			d.before.Device = "here"
		}
		if err := d.weigh(c.changes); (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestSecondComposeFileIsKept(t *testing.T) {
	dir := t.TempDir()
	a, b := dir+"/compose.yaml", dir+"/db.yaml"
	for _, file := range []string{a, b} {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var spec service.Spec
	for _, given := range [][]string{{dir, b}, {a}} {
		if err := setCompose(&spec, given); err != nil || spec.Compose != a || !slices.Equal(spec.Project.Files, []string{a, b}) {
			t.Errorf("%v: %+v, %v", given, spec.Project, err)
		}
	}
	if err := setCompose(&spec, []string{""}); err != nil || spec.Compose != "" || spec.Project != nil {
		t.Errorf("%+v, %v", spec, err)
	}
}

func TestInterruptedAddIsUndone(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "slow.service")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	w.refuses = func(call string) bool {
		if strings.HasPrefix(call, "start edgeraft") {
			interrupt()
		}
		return false
	}
	if err := w.device.Add(ctx, "wiki", units("slow")); err == nil || w.files() != "" || w.spec != nil || !w.active["slow.service"] {
		t.Errorf("%v; %+v, %v", err, w.spec, w.calls)
	}
}

func TestDeletedSavedStatesLeaveNoDeadLink(t *testing.T) {
	dir := t.TempDir()
	for name, revived := range map[string]bool{"/wiki": true, "/unmounted/wiki": false} {
		link := t.TempDir() + "/link"
		if err := os.Symlink(dir+name, link); err != nil {
			t.Fatal(err)
		}
		if err := reviveLink(link); (err == nil) != revived || (failover.Missing([]string{link}) == nil) != revived {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyTheHolderIsToldToStartItsContainers(t *testing.T) {
	for holder, want := range map[string]string{"attic": "docker compose down", "kitchen": "docker compose up -d"} {
		d := &draft{defined: &service.Spec{}, device: "kitchen"}
		d.before.Device = holder
		d.Spec.Compose = "/srv/a/compose.yaml"
		if err := d.weigh(compose.Changes{Unknown: profile.Differences{{}}}); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Error(err)
		}
	}
}

func TestContainerWithDataInItselfIsNotRemade(t *testing.T) {
	remade := []string{"a-app-1"}
	for what, c := range map[string]struct {
		changes compose.Changes
		standby bool
		meant   []string
		refusal string
	}{
		"it runs":             {changes: compose.Changes{Remade: remade, Running: []string{"app"}}, refusal: "add: --accept /app"},
		"it is stopped":       {changes: compose.Changes{Remade: remade}, refusal: "add: --accept /app"},
		"it is on a standby":  {changes: compose.Changes{Remade: remade}, standby: true, refusal: "docker compose down"},
		"the files can go":    {changes: compose.Changes{Remade: remade}, meant: []string{"/app"}},
		"it is not made anew": {},
	} {
		d := &draft{project: c.changes}
		d.Spec = service.Spec{Compose: "/srv/a/compose.yaml", Meant: c.meant}
		if c.standby {
			d.defined = &d.Spec
		}
		d.observed = []places.Part{{Name: "app", Container: true, Places: []places.Place{{Kind: places.Layer, Target: "/app/db.sqlite"}}}}
		if err := d.lookAtLayers(t.Context(), nil); (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestServiceAddIsNoRollback(t *testing.T) {
	used := []api.UsedImage{{Part: "app", Name: "wiki", Tag: "3"}}
	for holder, refused := range map[string]bool{"here": true, "attic": false, "": false} {
		d := &draft{device: "here"}
		d.Spec = service.Spec{Compose: "/srv/a/a.yml", Images: used}
		d.before.Device = holder
		err := d.weighImages([]api.UsedImage{{Part: "app", Name: "wiki", Tag: "2"}})
		if (err != nil) != refused || !slices.Equal(d.Spec.Images, used) {
			t.Errorf("held by %q: %v, with %v", holder, err, d.Spec.Images)
		}
	}
}
