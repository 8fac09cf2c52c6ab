package install

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestChoiceOfAutoData(t *testing.T) {
	const clue = places.Named
	films := places.Place{Path: "/none/films", Kind: places.Folder, Clues: clue, Content: places.Content{Files: 1, Bytes: 1 << 30, MediaBytes: 1 << 30}}
	index := places.Place{Path: "/none/films/index", Kind: places.Folder, Clues: clue, Content: places.Content{Files: 1}}
	empty := places.Place{Path: "/none/empty", Kind: places.Folder, Clues: clue}
	program := places.Place{Path: "/none/dns", Kind: places.Folder, Clues: clue, Executable: "/none/dns/dns", Content: places.Content{Files: 2}}
	yes := func(context.Context, string) (bool, error) { return true, nil }
	no := func(context.Context, string) (bool, error) { return false, nil }
	for _, c := range []struct {
		found []places.Place
		agree func(context.Context, string) (bool, error)
		want  string
	}{
		{[]places.Place{films, index}, yes, "[/none/films] [] <nil>"},
		{[]places.Place{films, index}, no, "[/none/films/index] [] <nil>"},
		{[]places.Place{films}, nil, "To copy it, add: --data /none/films"},
		{[]places.Place{empty}, yes, "has found no file in /none/empty"},
		{[]places.Place{empty, index}, nil, "[/none/empty /none/films/index] [] <nil>"},
		{[]places.Place{{Path: "/none/volume", Clues: places.Mounted}}, nil, "[/none/volume] [] <nil>"},
		{[]places.Place{program}, nil, "[/none/dns] [/dns] <nil>"},
		{nil, nil, "cannot tell"},
	} {
		d := new(draft)
		d.observed = []places.Part{{Name: "app.service", Places: c.found}}
		err := d.chooseObserved(t.Context(), c.agree)
		if got := fmt.Sprint(d.Spec.Data, d.Spec.Exclude, err); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestFolderOfTheSystemIsRefusedWhereItIsNew(t *testing.T) {
	const folder = "/var/lib/docker/volumes"
	spec := service.Spec{Data: []string{folder}}
	if (&draft{defined: &spec}).lookAtFolder(folder) == nil {
		t.Error("a new standby accepts it")
	}
	d := draft{previous: &failover.Accepted{Spec: spec}}
	if err := d.lookAtFolder(folder); err != nil || len(d.notes) != 1 {
		t.Errorf("a device that has it already: %v, %q", err, d.notes)
	}
}
