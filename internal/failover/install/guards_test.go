package install

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestMissingParents(t *testing.T) {
	for _, c := range []struct {
		folder, missing, declared string
		refused                   bool
	}{
		{"/srv/app", "", "", false},
		{"/srv/app/data", "/srv/app", "", true},
		{"/srv/app/data", "/srv/app", "/srv/app/data", false},
		{"/srv/app/a", "/srv/app", "/srv/app", false},
		{"/srv/app/a/b", "/srv/app /srv/app/a", "/srv/app", true},
		{"/home/pi/shop/db/data", "/home/pi/shop/db", "/home/pi/shop/db/data", false},
		{"/home/pi/.local/share/app", "/home/pi/.local /home/pi/.local/share", "/home/pi/.local/share/app", true},
		{"/home/pi/app", "/home/pi", "/home/pi/app", true},
	} {
		err := refuseParents(c.folder, strings.Fields(c.missing), strings.Fields(c.declared))
		if (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
	top := t.TempDir()
	if got := missingParents(top + "/a/b/c"); !slices.Equal(got, []string{top + "/a", top + "/a/b"}) {
		t.Error(got)
	}
}

func TestProjectFilesInAChosenFolder(t *testing.T) {
	top := conffile.Resolve(t.TempDir())
	for _, file := range []string{"/ha/compose.yaml", "/ha/.env", "/app/.env", "/db/rows"} {
		if err := makeFolder(filepath.Dir(top + file)); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(top+file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		data   []string
		auto   bool
		want   string
		warned int
	}{
		{[]string{top + "/ha", top + "/db"}, true, "[/compose.yaml /.env]", 0},
		{[]string{top}, true, "[/ha/compose.yaml /ha/.env]", 0},
		{[]string{top + "/ha", top + "/app"}, true, "[/compose.yaml]", 1},
		{[]string{top + "/ha"}, false, "[]", 2},
		{[]string{top + "/db"}, true, "[]", 0},
	} {
		d := new(draft)
		d.Spec = service.Spec{Compose: top + "/ha/compose.yaml", Data: c.data}
		if c.auto {
			d.chosen = c.data
		}
		d.excludeProjectFiles()
		d.noteProjectFiles()
		if fmt.Sprint(d.Spec.Exclude) != c.want || strings.Count(fmt.Sprint(d.notes), "add: --exclude") != c.warned {
			t.Errorf("%v: %v %v", c.data, d.Spec.Exclude, d.notes)
		}
	}
}

func TestOwnSlices(t *testing.T) {
	d := new(draft)
	d.units = []systemd.Description{{Name: "wiki.service", OwnSlice: "jail.slice"}}
	if err := d.lookAtUnits(); err == nil || !strings.Contains(err.Error(), "--accept jail.slice") {
		t.Errorf("a unit: %v", err)
	}
	d.Spec.Compose = "/srv/wiki/compose.yaml"
	parents := map[string]string{"db": "jail.slice"}
	if err := d.lookAtCgroupParents(parents); err == nil || !strings.Contains(err.Error(), "--accept jail.slice") {
		t.Errorf("a container: %v", err)
	}
	d.previous = &failover.Accepted{Spec: d.Spec}
	if err := d.lookAtCgroupParents(parents); err != nil || len(d.notes) != 1 {
		t.Errorf("a container that was accepted before: %v, %v", err, d.notes)
	}
	d.Spec.Meant = []string{"jail.slice"}
	if err := d.lookAtUnits(); err != nil {
		t.Errorf("with --accept: %v", err)
	}
}

func TestUndoStartsTheUnitAfterAFailedReload(t *testing.T) {
	w := newWorld(t, "wiki.service")
	w.refuses = func(call string) bool { return call == "reload" }
	w.expect(w.add(Options{}), "The change is undone")
	if !w.active["wiki.service"] || w.spec != nil {
		t.Errorf("the calls were %q, and the definition is %v", w.calls, w.spec)
	}
}
