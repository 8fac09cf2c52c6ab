package install

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestJudge(t *testing.T) {
	type device = replica.DeviceCopy
	stock := store.Extent{Size: 177, Entries: 2}
	keys := store.Extent{Size: 60_000, Entries: 2}
	fresh := device{Device: "own"}
	waiting := device{Device: "own", Description: replica.Description{AwaitsChoice: true}}
	returning := device{Device: "own"}
	returning.ID = "data"
	former := device{Device: "own"}
	former.ID = "other"
	running := device{Device: "holder", Current: true, Description: replica.Description{Running: true, Extent: stock}}
	stopped := device{Device: "standby", Current: true, Description: replica.Description{Extent: stock}}
	off := device{Device: "holder", Current: true, Error: "no word from the device"}
	for _, c := range []struct {
		name     string
		copies   []device
		measured store.Extent
		want     verdict
		rival    string
	}{
		{"stock files", []device{fresh, running}, store.Extent{Size: 200, Entries: 2}, joins, "holder"},
		{"the supervisor starts", []device{running}, keys, pending, "holder"},
		{"the replica weighs", []device{fresh, running}, keys, pending, "holder"},
		{"the replica waits", []device{stopped, waiting, running}, keys, contested, "holder"},
		{"the service is stopped", []device{fresh, stopped}, keys, contested, "standby"},
		{"stock files, and stopped", []device{fresh, stopped}, stock, joins, "standby"},
		{"the holder is off", []device{fresh, off}, keys, joins, ""},
		{"the holder went off after the verdict", []device{waiting, off}, keys, contested, ""},
		{"a copy from an earlier definition", []device{former, stopped}, keys, contested, "standby"},
		{"an older, larger copy of this data", []device{returning, running}, keys, joins, "holder"},
	} {
		if got, rival := judge(c.copies, "own", c.measured, api.DataSet{ID: "data"}); got != c.want || rival.Device != c.rival {
			t.Errorf("%s: verdict %d against %q, want %d against %q", c.name, got, rival.Device, c.want, c.rival)
		}
	}
}

func TestOnlyNewFoldersAreRefused(t *testing.T) {
	problem := errors.New("on a network file system")
	spec := service.Spec{Data: []string{"/mnt/old"}}
	for _, d := range []*draft{{defined: &spec}, {previous: &failover.Accepted{Spec: spec}}} {
		if err := d.refuseIfNew("/mnt/old", problem); err != nil || len(d.notes) != 1 {
			t.Errorf("a replicated folder: %v, with the notes %q", err, d.notes)
		}
		if err := d.refuseIfNew("/mnt/new", problem); !errors.Is(err, problem) {
			t.Errorf("a new folder: %v", err)
		}
	}
}

func TestRefuseKeeping(t *testing.T) {
	s := api.Service{Name: "ha", Spec: &service.Spec{}}
	if err := refuseKeeping(s, true, nil, control.DataCopies{Own: true}); err != nil {
		t.Errorf("the holder is refused: %v", err)
	}
	for want, err := range map[string]error{
		"no service ha":            refuseKeeping(api.Service{Name: "ha"}, true, nil, control.DataCopies{}),
		"half restored":            refuseKeeping(s, true, []string{"db.service"}, control.DataCopies{Own: true}),
		"your start of app":        refuseKeeping(s, true, []string{"app"}, control.DataCopies{Own: true}),
		"runs on attic":            refuseKeeping(s, false, nil, control.DataCopies{Own: true, Holder: "attic"}),
		"newest data is on cellar": refuseKeeping(s, false, nil, control.DataCopies{Current: []string{"cellar"}}),
		"service start ha":         refuseKeeping(s, false, nil, control.DataCopies{Own: true}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestFarewell(t *testing.T) {
	unit := service.Spec{Name: "db", Units: []string{"db.service"}, Data: []string{"/srv/db"}}
	project := service.Spec{Name: "ha", Compose: "/srv/ha/compose.yaml", Data: []string{"/srv/ha/config"}}
	attic := []string{"attic"}
	for _, c := range []struct {
		spec service.Spec
		k    *control.DataCopies
		want string
	}{
		{unit, nil, "does not tell"},
		{unit, &control.DataCopies{}, "does not tell"},
		{unit, &control.DataCopies{Holder: "attic", Current: attic, Heirs: attic}, "newest data on attic"},
		{unit, &control.DataCopies{Own: true, Current: attic, Heirs: attic}, "newest data on attic"},
		{unit, &control.DataCopies{Current: attic}, "is on attic, and not on this device"},
		{unit, &control.DataCopies{Own: true, Outdated: attic}, "service add db"},
		{unit, &control.DataCopies{Own: true}, "This device has the newest data; to run it here, type: sudo systemctl start db.service"},
		{project, &control.DataCopies{Own: true}, "cd /srv/ha && sudo docker compose up -d"},
		{service.Spec{Name: "ha", Compose: "/srv/ha.yaml"}, nil, "docker compose --file ha.yaml up -d"},
	} {
		text := strings.Join(removalNotes(c.spec, c.k), "\n")
		if !strings.Contains(text, c.want) {
			t.Errorf("%+v: want %q in:\n%s", c.k, c.want, text)
		}
	}
}
