package stream

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// released is what the code of release 0.3 wrote (scripts/make-fixtures.sh). A standby with files of its own
// has received three versions. It has kept its files, the first version is a restore point, the second is
// in the folder, and the third only in the journal.
type released struct {
	root string // has standby and holder, each with the folder data

	Versions        []string // as describe lists them
	Standby, Holder takeover.Copy
}

func unpackRelease(t *testing.T) released {
	testenv.Root(t) // for the owners of the files
	r := released{root: t.TempDir()}
	check(t, exec.Command("tar", "-xzf", filepath.Join("testdata", "c403432", "data.tar.gz"), "-C", r.root).Run())
	text, err := os.ReadFile(r.root + "/record.json")
	check(t, errors.Join(err, json.Unmarshal(text, &r)))
	return r
}

// open opens the Store of one device of the fixture.
func (r released) open(t *testing.T, device string) *pair {
	p := r.place(t, device)
	p.reopen()
	return p
}

// place leaves the Store closed.
func (r released) place(t *testing.T, device string) *pair {
	p := &pair{TB: t, to: filepath.Join(r.root, device, "data")}
	p.config = store.Config{
		Layout: tree.Layout{Dirs: []string{p.to}, Exclude: []string{"*.tmp"}, Owners: tree.ByName},
		Dir:    filepath.Join(r.root, device, "private"), Reserve: 1 << 20,
	}
	p.relocate()
	t.Cleanup(p.close)
	return p
}

// relocate undoes what storing the fixture has changed: the place of the folder, also in the paths of the
// kept files, and the age of the restore points.
func (p *pair) relocate() {
	var folder syscall.Stat_t
	name := p.config.Dir + "/state.json"
	state, err := os.ReadFile(name)
	check(p, errors.Join(err, syscall.Stat(p.to, &folder)))
	place := fmt.Appendf(nil, `"path":%q,"mount":%q,"inode":%d`, p.to, tree.MountOf(p.to), folder.Ino)
	check(p, os.WriteFile(name, regexp.MustCompile(`"path":.*"inode":\d+`).ReplaceAllLiteral(state, place), 0o600))
	const move = `for set in "$0"/kept/*Z; do [ ! -d "$set" ] || { from=$(find "$set" -name data -type d) && mkdir -p "$set$1" && mv -T "$from" "$set$1"; }; done`
	check(p, exec.Command("sh", "-c", move, p.config.Dir, p.to).Run())
	points, err := filepath.Glob(p.config.Dir + "/points/*")
	check(p, err)
	for _, point := range points {
		check(p, os.Chtimes(point, time.Time{}, time.Now()))
	}
}

func (p *pair) expectCopy(want takeover.Copy) {
	p.Helper()
	got := p.store.Copy()
	if got.ID != want.ID || got.Version != want.Version || got.Safe != want.Safe || !got.Whole || !got.Time.Equal(want.Time) {
		p.Errorf("the copy is %+v, want %+v", got, want)
	}
}

func TestStandbyOfReleaseOpensWhole(t *testing.T) {
	r := unpackRelease(t)
	if describe(t, r.root+"/standby/data") != r.Versions[1] {
		t.Fatal("the folder of the fixture does not have the second version")
	}
	p := r.open(t, "standby")
	check(t, p.store.Scan(t.Context(), dataID)) // compares the content with the stored sums
	p.expectCopy(r.Standby)
	p.expect(r.Versions[2])

	points := p.store.States().List()
	first := slices.IndexFunc(points, func(point store.Point) bool { return !point.Kept })
	if first < 0 {
		t.Fatalf("the restore points are %+v", points)
	}
	check(t, p.store.Restore(t.Context(), points[first].Number, "restored", committed))
	p.expect(r.Versions[0])

	// The kept files are a saved state, which a restore lays over the data.
	kept := slices.IndexFunc(points, func(point store.Point) bool { return point.Kept && point.Partial && point.Size > 0 })
	if kept < 0 {
		t.Fatalf("the saved states are %+v", points)
	}
	check(t, p.store.Restore(t.Context(), points[kept].Number, "restored.again", committed))
	if own, err := os.ReadFile(p.to + "/own"); string(own) != "only here" {
		t.Errorf("the kept file has %q: %v", own, err)
	}
	if _, err := os.Stat(p.config.Dir + "/kept"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the plain files outlast their conversion: %v", err)
	}
}

// No saved state can have an excluded file, or one of a folder that the service has lost.
func TestKeptFilesOutsideOfTheDataStay(t *testing.T) {
	r := unpackRelease(t)
	p := r.place(t, "standby")
	sets, err := filepath.Glob(p.config.Dir + "/kept/*Z")
	check(t, err)
	others := []string{sets[0] + p.to + "/excluded.tmp", sets[0] + "/elsewhere"}
	for _, name := range others {
		check(t, os.WriteFile(name, []byte("only here"), 0o600))
	}
	for range 2 {
		p.reopen()
		kept := slices.DeleteFunc(p.store.States().List(), func(point store.Point) bool { return !point.Kept })
		if len(kept) != 1 || p.store.Unconverted() != nil {
			t.Errorf("the kept states are %+v: %v", kept, p.store.Unconverted())
		}
	}
	for _, name := range others {
		if content, err := os.ReadFile(name); string(content) != "only here" {
			t.Errorf("%s has %q: %v", name, content, err)
		}
	}
}

func TestStaleWALOfReleaseIsNoEdit(t *testing.T) {
	r := unpackRelease(t)
	p := r.place(t, "standby")
	name := p.config.Dir + "/state.json"
	state, err := os.ReadFile(name)
	check(t, err)
	check(t, os.WriteFile(name, bytes.Replace(state, []byte(`"*.tmp"`), []byte(`"*.tmp","*-wal"`), 1), 0o600))
	p.config.Layout.Exclude = append(p.config.Layout.Exclude, "*-wal")
	check(t, os.WriteFile(p.to+"/db-wal", []byte("stale"), 0o600))
	p.reopen()
	p.expectCopy(r.Standby)
	p.expect(r.Versions[2])
	if !slices.ContainsFunc(p.store.States().List(), func(point store.Point) bool { return point.Kept && point.Reason == packstore.Failover }) {
		t.Errorf("the saved states are %+v", p.store.States().List())
	}
}

func TestHolderOfReleaseStartsOnItsFiles(t *testing.T) {
	r := unpackRelease(t)
	check(t, writeAt(r.root+"/holder/data/db", 4, []byte(", and written until the upgrade")))
	if got := r.open(t, "holder").store.Copy(); got.ID != r.Holder.ID || got.Version != r.Holder.Version || !got.Whole {
		t.Errorf("the copy is %+v, want %+v", got, r.Holder)
	}
}

// committed stands for a cluster that takes the ID of a restore.
func committed() error { return nil }
