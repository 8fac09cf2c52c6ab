package grants

import (
	"path/filepath"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The release's `access add` has written the files: scripts/make-fixtures.sh.
func TestGrantsOfReleaseOpenWhole(t *testing.T) {
	for _, release := range []string{lab.FifthRelease, lab.SixthRelease, lab.LastRelease} {
		t.Run(release, func(t *testing.T) { expectGrantsOf(t, release) })
	}
}

func expectGrantsOf(t *testing.T, release string) {
	store := Store{Dir: filepath.Join("testdata", release)}
	names, err := store.Names()
	if err != nil {
		t.Fatal(err)
	}
	var got []access.Grant
	for _, name := range names {
		grant, err := store.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, grant)
	}
	want := []access.Grant{
		{Name: "display", Read: []string{"house/"}},
		{
			Name: "pump", Group: "root", Read: []string{"house/", "garden/"}, Write: []string{"house/pump"}, Locks: []string{"pump"},
			Objects: []string{"bank"}, Queues: []string{"water"}, Enqueue: []string{"lamps"}, Propose: true,
		},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
