package capture

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var key = tree.KeyOf("test")

// holder is a Source on a real folder.
type holder struct {
	*testing.T
	*Source
	dir  string
	pids []int
}

func (h *holder) Processes() []int { return h.pids }
func (h *holder) Pause() func()    { return func() {} }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newHolder(t *testing.T, dir string, exclude ...string) *holder {
	h := &holder{T: t, dir: dir}
	folders, err := tree.Open(tree.Layout{Dirs: []string{dir}, Exclude: exclude})
	check(t, err)
	t.Cleanup(folders.Close)
	h.Source, err = New(folders, key, h, 0)
	check(t, err)
	t.Cleanup(h.Close)
	return h
}

func (h *holder) path(name string) string { return filepath.Join(h.dir, name) }

func filled(b byte) []byte { return bytes.Repeat([]byte{b}, tree.BlockSize) }

func hashOf(b byte) uint64 { return key.Hash((*tree.Block)(filled(b))) }

func (h *holder) write(name string, n int64, b byte) {
	h.Helper()
	file, err := os.OpenFile(h.path(name), os.O_WRONLY|os.O_CREATE, 0o644)
	check(h, err)
	_, err = file.WriteAt(filled(b), n*tree.BlockSize)
	check(h, errors.Join(err, file.Close()))
}

func (h *holder) capture() {
	h.Helper()
	_, err := h.Capture(h.Context())
	check(h, err)
}

// expect makes a version, and checks the hash of one block and the damaged files.
func (h *holder) expect(name string, n int64, hash uint64, damaged ...string) {
	h.Helper()
	h.capture()
	if got := h.Index().Get("0/" + name).Hashes.At(n); got != hash || !slices.Equal(h.Damaged(), damaged) {
		h.Fatalf("block %d of %s has the hash %x, want %x; damaged are %q, want %q", n, name, got, hash, h.Damaged(), damaged)
	}
}

func (h *holder) expectSuspects(paths ...string) {
	h.Helper()
	if got := h.Suspects(); !slices.Equal(got, paths) {
		h.Fatalf("the suspects are %q, want %q", got, paths)
	}
}

// baseline says that block 1 of a file should be filled with 'g'.
func (h *holder) baseline(name string) *tree.Index {
	e, err := h.folders.Stat("0/" + name)
	check(h, err)
	file, err := os.Open(h.path(name))
	check(h, err)
	defer file.Close()
	check(h, key.Rehash(h.Context(), e, file, 0, tree.Blocks(e.Size), nil))
	e.Hashes.Set(1, hashOf('g'))
	index := new(tree.Index)
	index.Set("0/"+name, e)
	return index
}

// misremember has the effect of damage below the file system: the last version has 'g' in block 1, the
// disk has something else, and the stamp is the same.
func (h *holder) misremember(name string) {
	e := h.index.Get("0/" + name).Clone()
	e.Hashes.Set(1, hashOf('g'))
	h.index.Set("0/"+name, e)
	h.published = h.index.Clone()
}

func damagedHolder(t *testing.T, certain bool) *holder {
	return damagedHolderIn(t, t.TempDir(), certain)
}

func damagedHolderIn(t *testing.T, dir string, certain bool) *holder {
	h := newHolder(t, dir)
	h.write("f", 1, 'b')
	h.Expect(h.baseline("f"), certain)
	return h
}

func TestDamageIsHeldUntilItIsOverwritten(t *testing.T) {
	h := damagedHolder(t, true)
	h.expect("f", 1, hashOf('g'), "0/f")
	h.write("f", 2, 'n')
	h.expect("f", 1, hashOf('g'), "0/f")
	h.expect("f", 2, hashOf('n'), "0/f")
	check(t, os.Rename(h.path("f"), h.path("renamed")))
	h.write("f", 1, 'b')
	h.expect("renamed", 1, hashOf('g'), "0/renamed")
	h.expect("f", 1, hashOf('b'), "0/renamed")
	h.expectSuspects()
	h.write("renamed", 1, 'n')
	h.expect("renamed", 1, hashOf('n'))
	h.expectSuspects("0/renamed")
}

func TestHoldEndsWithItsFile(t *testing.T) {
	h := damagedHolder(t, true)
	h.capture()
	check(t, os.Remove(h.path("f")))
	h.write("f", 1, 'b')
	h.expect("f", 1, hashOf('b'))
}

func TestAcceptDamage(t *testing.T) {
	h := damagedHolder(t, true)
	h.capture()
	h.AcceptDamage()
	h.expect("f", 1, hashOf('b'))
}

func TestUncertainBaselineMakesASuspect(t *testing.T) {
	h := damagedHolder(t, false)
	h.expect("f", 1, hashOf('b'))
	h.expectSuspects("0/f")
}

func TestWriteBeforeTheFirstReadIsNoDamage(t *testing.T) {
	h := damagedHolder(t, true)
	h.write("f", 2, 'n')
	h.expect("f", 1, hashOf('b'))
	h.expectSuspects()
}

func TestChmodDoesNotHideDamage(t *testing.T) {
	h := damagedHolder(t, true)
	earlier := h.damage.baseline.Get("0/f").Clone()
	earlier.Stamp.Changed-- // the clock may not tick before the chmod
	h.damage.baseline.Set("0/f", earlier)
	check(t, os.Chmod(h.path("f"), 0o600))
	h.expect("f", 1, hashOf('b'))
	h.expectSuspects("0/f")
}

// What is no write does not turn damage into a version. Where a write cannot be ruled out, both contents stay.
func TestDamageOutlastsOtherChanges(t *testing.T) {
	for _, c := range []struct {
		command, name string
		held          bool
	}{
		{"mv d/f d/g", "d/g", true},
		{"mv d e", "e/f", true},
		{"chmod 600 d/f", "d/f", true},
		{"touch -d 2001-01-01 d/f", "d/f", false},
		{": <>d/f", "d/f", false},
	} {
		t.Run(c.command, func(t *testing.T) {
			h := newHolder(t, testenv.DiskDir(t)) // elsewhere, the close of a writable file counts as a write
			check(t, os.Mkdir(h.path("d"), 0o755))
			h.write("d/f", 1, 'b')
			h.capture()
			h.misremember("d/f")
			cmd := exec.Command("sh", "-c", c.command)
			cmd.Dir = h.dir
			check(t, cmd.Run())
			if c.held {
				h.expect(c.name, 1, hashOf('g'), "0/"+c.name)
				h.expectSuspects()
			} else {
				h.expect(c.name, 1, hashOf('b'))
				h.expectSuspects("0/" + c.name)
			}
		})
	}
}

func TestWriteWithTheOldDateIsNoDamage(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("f", 1, 'g')
	h.capture()
	date := h.Index().Get("0/f").Date()
	h.write("f", 1, 'n')
	check(t, errors.Join(os.Chtimes(h.path("f"), date, date), os.Rename(h.path("f"), h.path("g"))))
	h.expect("g", 1, hashOf('n'))
	h.expectSuspects()
}

func TestScrubFindsDamage(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("f", 1, 'b')
	h.capture()
	h.misremember("f")
	h.Scrub(t.Context())
	h.expect("f", 1, hashOf('g'), "0/f")
}

func TestTooMuchDamageEndsTheVersions(t *testing.T) {
	h := damagedHolder(t, true)
	h.damage.blocks = maxHeldBlocks
	for range 2 {
		if _, err := h.Capture(t.Context()); !errors.Is(err, ErrTooDamaged) {
			t.Fatal(err)
		}
	}
	h.AcceptDamage()
	h.expect("f", 1, hashOf('b'))
}

// openDatabase makes a database whose block 1 is a table that no statement touches. Its program only starts
// after prepare.
func (h *holder) openDatabase(prepare func()) (execute func(sql string)) {
	testenv.Command(h, "sqlite3", "sqlite3")
	check(h, exec.Command("sqlite3", h.path("db"), "pragma journal_mode=wal; create table idle(v); create table t(v)").Run())
	prepare()
	cmd := exec.Command("sqlite3", "-bail", h.path("db"))
	in, err := cmd.StdinPipe()
	check(h, err)
	out, err := cmd.StdoutPipe()
	check(h, errors.Join(err, cmd.Start()))
	h.Cleanup(func() { check(h, errors.Join(in.Close(), cmd.Wait())) })
	h.pids = []int{cmd.Process.Pid}
	execute = func(sql string) {
		_, err := io.WriteString(in, sql+"; select 1;\n")
		check(h, err)
		_, err = io.ReadFull(out, make([]byte, 2))
		check(h, err)
	}
	execute("insert into t values(1)")
	return execute
}

func TestDamageOfAFollowedDatabase(t *testing.T) {
	h := newHolder(t, t.TempDir())
	execute := h.openDatabase(func() { h.Expect(h.baseline("db"), true) })
	h.expect("db", 1, hashOf('g'), "0/db")
	if h.databases["0/db"] == nil {
		t.Fatal("the database is not followed")
	}
	execute("insert into t values(zeroblob(9000))")
	h.expect("db", 1, hashOf('g'), "0/db")
	_, err := h.Last(t.Context())
	check(t, err)
	h.expect("db", 1, hashOf('g'), "0/db")
	h.expectSuspects()
}

func TestUncertainBaselineOfADatabase(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.openDatabase(func() { h.Expect(h.baseline("db"), false) })
	h.capture()
	if h.expectSuspects("0/db"); h.Index().Get("0/db").Hashes.At(1) == hashOf('g') {
		t.Error("the content was not taken as found")
	}
}

func TestDatabaseThatClosesBeforeItsFirstReadIsNoSuspect(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.openDatabase(func() {})
	found, err := h.folders.Stat("0/db")
	check(t, err)
	check(t, h.update(t.Context(), "0/db", found))
	h.unfollow("0/db")
	h.capture()
	h.expectSuspects()
}

func TestScrubTellsDamageFromCommits(t *testing.T) {
	h := newHolder(t, t.TempDir())
	execute := h.openDatabase(func() {})
	h.capture()
	execute("insert into t values(2)")
	h.misremember("db")
	h.Scrub(t.Context())
	h.expect("db", 1, hashOf('g'), "0/db")
	if h.damage.blocks != 1 {
		t.Errorf("%d blocks are held", h.damage.blocks)
	}
}

func TestSenderFindsDamage(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("f", 1, 'b')
	h.capture()
	h.misremember("f")
	if h.Subscribe().Read("0/f", h.Index().Get("0/f"), 1, new(tree.Block)) {
		t.Fatal("the damaged block would be sent")
	}
	h.expect("f", 1, hashOf('g'), "0/f")
}

// A file that keeps its stored hashes is checked later, and its damage is held all the same.
// Only a disk shows that a writable mapping has not been written to.
func TestDamageOfASkippedFile(t *testing.T) {
	h := damagedHolderIn(t, testenv.DiskDir(t), true)
	h.Allowance = 0
	h.expect("f", 1, hashOf('g'))
	defer unix.Munmap(h.mapFile(h.open("f", os.O_RDWR))) // without a write
	h.Verify(t.Context())
	h.expect("f", 1, hashOf('g'), "0/f")
	h.expectSuspects()
}

func TestUncertainBaselineIsNotSkipped(t *testing.T) {
	h := damagedHolder(t, false)
	h.Allowance = 0
	h.expect("f", 1, hashOf('b'))
}
