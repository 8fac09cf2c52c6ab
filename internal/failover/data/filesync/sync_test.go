package filesync

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// device has a folder that is equal on all devices.
type device struct {
	*synced
	t   *testing.T
	ran int // number of runs of the command after a change
}

func newDevice(t *testing.T, c Cluster) *device {
	d := &device{t: t}
	d.synced = &synced{folder: newFolder(c, "/etc/app", t.TempDir(), "attic", func(string, ...any) {})}
	d.then = func(context.Context) error { d.ran++; return nil }
	d.scanner.quiet = 0
	return d
}

func (d *device) write(name, text string) {
	d.t.Helper()
	full := filepath.Join(d.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(full), 0o755), os.WriteFile(full, []byte(text), 0o644)); err != nil {
		d.t.Fatal(err)
	}
}

func (d *device) remove(name string) {
	d.t.Helper()
	if err := os.RemoveAll(filepath.Join(d.dir, name)); err != nil && !errors.Is(err, syscall.ENOTDIR) {
		d.t.Fatal(err)
	}
}

// sync runs passes until a pass changes nothing.
func (d *device) sync() {
	d.t.Helper()
	for range 100 {
		d.scanner.done = nil
		before := d.ran
		if err := d.pass(d.t.Context()); err == nil && d.ran == before {
			return
		} else if err != nil && !errors.Is(err, errOvertaken) {
			d.t.Fatal(err)
		}
	}
	d.t.Fatal("there is always something left to do")
}

// content returns the mode and the text of all files by path. With aside it returns the newest versions
// that are kept aside, by their original path.
func (d *device) content(aside bool) map[string]string {
	d.t.Helper()
	all := map[string]string{}
	start := d.dir
	if aside {
		start = filepath.Join(d.dir, asideDir)
	}
	err := filepath.WalkDir(start, func(name string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if e.Name() == ownDir && !aside {
			return fs.SkipDir
		}
		info, err := e.Info()
		if err != nil || name == start {
			return err
		}
		path, _ := filepath.Rel(start, name)
		if aside {
			_, path, _ = strings.Cut(path, "/")
		}
		if info.Mode().IsRegular() {
			text, err := os.ReadFile(name)
			all[path] = fmt.Sprintf("%s %s", info.Mode(), text)
			return err
		}
		if !aside {
			all[path] = info.Mode().String()
		}
		return nil
	})
	if err != nil {
		d.t.Fatal(err)
	}
	return all
}

func (d *device) expect(what string, aside bool, want map[string]string) {
	d.t.Helper()
	if got := d.content(aside); !maps.Equal(got, want) {
		d.t.Errorf("%s: %q, want %q", what, got, want)
	}
}

func TestSyncCarriesChangesToAll(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("app.conf", "one")
	a.write("sites/x", strings.Repeat("long ", 20000))
	if err := os.Chmod(filepath.Join(a.dir, "app.conf"), 0o640); err != nil {
		t.Fatal(err)
	}
	b.write("b.conf", "b")
	a.sync()
	b.sync()
	a.sync()
	want := map[string]string{"app.conf": "-rw-r----- one", "sites": "drwxr-xr-x", "sites/x": "-rw-r--r-- " + strings.Repeat("long ", 20000), "b.conf": "-rw-r--r-- b"}
	a.expect("a", false, want)
	b.expect("b", false, want)
	b.remove("sites")
	b.write("app.conf", "two")
	b.sync()
	a.sync()
	want = map[string]string{"app.conf": "-rw-r----- two", "b.conf": "-rw-r--r-- b"}
	a.expect("a after changes", false, want)
	a.expect("the earlier versions", true, map[string]string{"app.conf": "-rw-r----- one", "sites/x": "-rw-r--r-- " + strings.Repeat("long ", 20000)})
	c.check(t, a.store)
	if a.ran != 3 || b.ran != 2 {
		t.Errorf("the command ran %d and %d times", a.ran, b.ran)
	}
}

// If two devices change the same file, the change that reaches the cluster first wins on all
// devices.
func TestSyncKeepsTheLoserAside(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("x", "0")
	a.write("gone", "0")
	a.write("dir/y", "0")
	a.sync()
	b.sync()
	a.write("x", "from a")
	a.remove("gone")
	a.remove("dir")
	a.write("dir", "now a file")
	b.write("x", "from b")
	b.write("gone", "changed")
	b.write("dir/z", "new")
	var told []string
	b.log = func(format string, args ...any) { told = append(told, fmt.Sprintf(format, args...)) }
	a.sync()
	b.sync()
	a.sync()
	want := map[string]string{"x": "-rw-r--r-- from a", "dir": "-rw-r--r-- now a file"}
	a.expect("a", false, want)
	b.expect("b", false, want)
	b.expect("the losers", true, map[string]string{"x": "-rw-r--r-- from b", "gone": "-rw-r--r-- changed", "dir/y": "-rw-r--r-- 0", "dir/z": "-rw-r--r-- new"})
	if len(told) != 1 || !strings.Contains(told[0], `["gone" "dir/z" "x"]`) {
		t.Errorf("the log has %q", told)
	}
}

// An interrupted command runs again after the next start.
func TestInterruptedCommand(t *testing.T) {
	c := newFake()
	a, again := newDevice(t, c), newDevice(t, c)
	again.dir = a.dir
	a.write("x", "0")
	ctx, cancel := context.WithCancel(t.Context())
	a.then = func(context.Context) error {
		cancel()
		return nil
	}
	if err := a.pass(ctx); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if again.sync(); again.ran != 1 {
		t.Errorf("the command ran %d times", again.ran)
	}
}

// While a device saves, another one saves a version. Neither change is lost.
func TestSyncIsOvertaken(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("x", "0")
	a.sync()
	b.sync()
	a.write("x", "from a")
	b.write("y", "from b")
	c.before = func() {
		c.before = nil
		b.sync()
	}
	a.sync()
	b.sync()
	want := map[string]string{"x": "-rw-r--r-- from a", "y": "-rw-r--r-- from b"}
	a.expect("a", false, want)
	b.expect("b", false, want)
}

// Some programs remove a file and then write it again. A short absence does not count as a removal.
func TestARemovedFileMayComeBack(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("x", "0")
	a.write("folder/y", "0")
	a.write("z", "0")
	a.sync()
	b.sync()
	want := b.content(false)
	a.scanner.quiet = time.Hour
	a.remove("x")
	a.remove("folder")
	pass := func() {
		if err := a.pass(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	pass()
	b.sync()
	b.expect("b at once", false, want)
	a.expect("a at once", false, map[string]string{"z": "-rw-r--r-- 0"})
	a.scanner.quiet = 0
	pass()
	b.sync()
	b.expect("b later", false, map[string]string{"z": "-rw-r--r-- 0"})
}

// A device that does not know the owner of a file does not change this owner in the cluster.
func TestUnknownOwner(t *testing.T) {
	c := newFake()
	d := newDevice(t, c)
	piece := []byte("x")
	foreign := tree{"x": {Owner: "no-such-user", Group: "no-such-group", Mode: 0o644, Size: 1, Chunks: []string{chunkName(piece)}}}
	if _, err := newStore(c, "sync", "/etc/app").save(t.Context(), version{ID: "1"}, foreign, map[string][]byte{chunkName(piece): piece}); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"1", "2", "3"} {
		d.sync()
		d.write("y", text)
	}
	d.write("x", "changed")
	d.sync()
	h, err := d.store.head(t.Context())
	if x := h.tree["x"]; err != nil || x.Owner != "no-such-user" || x.Group != "no-such-group" || x.Size != int64(len("changed")) {
		t.Errorf("%+v, %v", x, err)
	}
}

// A device still gets changes from the cluster when the cluster has no room for its own change.
func TestSyncWithoutRoom(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("x", "0")
	a.write("y", "0")
	a.sync()
	b.sync()
	if _, err := c.Txn(t.Context(), txnOf("full", strings.Repeat("x", maxState-3000))); err != nil {
		t.Fatal(err)
	}
	noise := make([]byte, 3000)
	if _, err := io.ReadFull(rand.NewChaCha8([32]byte{}), noise); err != nil {
		t.Fatal(err)
	}
	a.write("x", string(noise))
	a.sync()
	b.write("y", "1")
	b.sync()
	a.sync()
	a.expect("a", false, map[string]string{"x": "-rw-r--r-- " + string(noise), "y": "-rw-r--r-- 1"})
	delete(c.keys, "full")
	a.budget.full = time.Time{}
	a.sync()
	b.sync()
	b.expect("b", false, a.content(false))
}

// A folder that was emptied, is not mounted or lost its state causes no removals on other devices.
func TestSyncDoesNotSpreadALoss(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("x", "0")
	a.write("y", "0")
	a.sync()
	b.sync()
	want := a.content(false)
	b.remove("x")
	b.remove("y")
	b.sync()
	b.expect("emptied", false, want)
	b.remove(ownDir)
	b.remove("x")
	b.sync()
	b.expect("without its state", false, want)
	// The cluster is restored from a backup without the folder.
	c.keys = map[string]client.GetResult{}
	a.sync()
	b.sync()
	a.expect("after a restore", false, want)
	b.expect("after a restore", false, want)
}

func TestSyncSkipsOtherThanPlainFiles(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	outside := t.TempDir()
	for _, d := range []*device{a, b} {
		if err := os.Symlink(outside, filepath.Join(d.dir, "link")); err != nil {
			t.Fatal(err)
		}
	}
	a.remove("link")
	a.write("link/x", "must not leave the folder")
	a.write("debug.log", "")
	a.write("big", strings.Repeat("x", MaxBytes+1))
	a.write("small", "")
	a.sync()
	b.sync()
	b.remove("small")
	b.sync()
	a.sync()
	if left, err := os.ReadDir(outside); err != nil || len(left) > 0 {
		t.Errorf("outside: %v, %v", left, err)
	}
	if got := a.content(false); len(got) != 4 {
		t.Errorf("a has %d entries", len(got))
	}
	b.remove("link")
	b.sync()
	b.expect("without the link", false, map[string]string{"link": "drwxr-xr-x", "link/x": "-rw-r--r-- must not leave the folder"})
}

func TestTreeOfAnotherDeviceIsChecked(t *testing.T) {
	for _, text := range []string{
		`{"../x":{"owner":"root"}}`, `{"/x":{"owner":"root"}}`, `{"a/x":{"owner":"root"}}`, `{".":{"owner":"root"}}`, `{"x":{}}`,
		`{".edgeraft":{"owner":"root"}}`, `{"a":{"owner":"root"},"a/b":{"owner":"root"}}`, `[]`,
	} {
		if _, err := decodeTree([]byte(text)); !errors.Is(err, errBadTree) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

var mergeSeeds = flag.Uint64("merge-seeds", 10, "number of random histories in TestSyncConverges")

// After random changes and syncs, three devices have the same files.
func TestSyncConverges(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed := range *mergeSeeds {
		converge(t, seed)
	}
}

func converge(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	c := newFake()
	devices := []*device{newDevice(t, c), newDevice(t, c), newDevice(t, c)}
	devices[0].write("root", "never changes")
	names := []string{"a", "b", "a/x", "a/y", "b/x", "b/x/z"}
	for i := range 60 {
		d := devices[r.IntN(len(devices))]
		name := names[r.IntN(len(names))]
		switch r.IntN(5) {
		case 0:
			d.remove(name)
		case 1, 2:
			full := filepath.Join(d.dir, name)
			if info, err := os.Stat(filepath.Dir(full)); err == nil && !info.IsDir() {
				d.remove(filepath.Dir(name))
			}
			if info, err := os.Stat(full); err == nil && info.IsDir() {
				d.remove(name)
			}
			if _, err := os.Stat(filepath.Dir(filepath.Dir(full))); err == nil {
				_ = os.MkdirAll(filepath.Dir(full), 0o755)
				_ = os.WriteFile(full, fmt.Appendf(nil, "%d", i), 0o644) // fails if a parent is a file
			}
		default:
			d.scanner.done = nil
			if err := d.pass(t.Context()); err != nil && !errors.Is(err, errOvertaken) {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
	for range 4 {
		for _, d := range devices {
			d.sync()
		}
	}
	want := devices[0].content(false)
	for _, d := range devices[1:] {
		d.expect(fmt.Sprintf("seed %d", seed), false, want)
	}
	c.check(t, devices[0].store)
}
