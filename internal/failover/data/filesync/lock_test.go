package filesync

import (
	"context"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// holder is a device that owns the lock at times.
type holder struct {
	*Locked
	device // for its methods that read and write files
	c      *fake
	logged strings.Builder
}

func newHolder(t *testing.T, c *fake) *holder {
	h := &holder{c: c}
	h.Locked = NewLocked(c, "boiler", t.TempDir(), "attic", func(format string, args ...any) {
		fmt.Fprintf(&h.logged, format+"\n", args...)
	})
	h.scanner.quiet = 0
	h.device = device{t: t, synced: &synced{folder: h.Locked.folder}}
	return h
}

// acquire takes the lock and puts the files in place.
func (h *holder) acquire() {
	h.t.Helper()
	h.c.mu.Lock()
	h.c.token++
	token := h.c.token
	h.c.mu.Unlock()
	if err := h.Fetch(h.t.Context(), token); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { h.Save(h.t.Context()) })
}

func TestFilesFollowTheLock(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("old", "0")
	b.write("mine", "0")
	a.acquire()
	a.write("state.json", "1")
	a.remove("old")
	a.Save(t.Context())
	b.acquire()
	b.expect("b", false, map[string]string{"state.json": "-rw-r--r-- 1"})
	b.expect("b had before", true, map[string]string{"mine": "-rw-r--r-- 0"})
	b.write("state.json", "2")
	b.Save(t.Context())
	a.acquire()
	a.expect("a", false, map[string]string{"state.json": "-rw-r--r-- 2"})
	a.expect("a lost nothing", true, map[string]string{})
	c.check(t, a.store)
}

// The old owner writes and saves after it has lost the lock, at every step of the take-over.
func TestALateWriteNeverWins(t *testing.T) {
	testenv.Slow(t)
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("x", "1")
	a.acquire()
	a.stop()
	a.follower.Wait()
	a.write("x", "2")
	attempts := 0
	c.before = func() {
		c.before = nil // otherwise the save of a would call it again
		attempts++
		if err := a.saveChanges(t.Context(), false); err != nil {
			t.Error(err)
		}
	}
	b.acquire()
	b.expect("what a saved before b saved its first version", false, map[string]string{"x": "-rw-r--r-- 2"})
	a.write("x", "late")
	if err := a.saveChanges(t.Context(), false); !errors.Is(err, errLockLost) || attempts != 1 {
		t.Errorf("a late save: %v after %d attempts", err, attempts)
	}
	b.write("x", "3")
	b.Save(t.Context())
	a.acquire()
	a.expect("a", false, map[string]string{"x": "-rw-r--r-- 3"})
	a.expect("the late write", true, map[string]string{"x": "-rw-r--r-- late"})
}

// A device loses its power and is also the next owner. It keeps its last changes.
func TestTheLastHolderKeepsItsFiles(t *testing.T) {
	c := newFake()
	a := newHolder(t, c)
	a.write("x", "1")
	a.acquire()
	a.stop()
	a.follower.Wait()
	a.write("x", "2")
	again := newHolder(t, c)
	again.dir = a.dir
	again.acquire()
	again.expect("after a restart", false, map[string]string{"x": "-rw-r--r-- 2"})
	again.expect("aside", true, map[string]string{})
}

// If the cluster has no room, the program still starts, and the log has a warning.
func TestNoRoom(t *testing.T) {
	c := newFake()
	if _, err := c.Txn(t.Context(), txnOf("full", strings.Repeat("x", maxState-1000))); err != nil {
		t.Fatal(err)
	}
	a := newHolder(t, c)
	noise := make([]byte, 100000)
	if _, err := io.ReadFull(mathrand.NewChaCha8([32]byte{}), noise); err != nil {
		t.Fatal(err)
	}
	a.write("x", string(noise))
	a.acquire()
	a.Save(t.Context())
	if got := a.logged.String(); strings.Count(got, "has no room") != 1 {
		t.Errorf("logged %q", got)
	}
	delete(c.keys, "full")
	a.acquire()
	b := newHolder(t, c)
	b.acquire()
	if got := b.content(false); len(got["x"]) < len(noise) {
		t.Errorf("b has %d files", len(got))
	}
}

// The copy of a database includes the transactions in its write-ahead log.
func TestSQLite(t *testing.T) {
	testenv.Command(t, "sqlite3", "sqlite3")
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	database := filepath.Join(a.dir, "x.db")
	// The program uses the database for as long as its input is open.
	program := exec.Command("sqlite3", database)
	input, err := program.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := program.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	a.acquire()
	a.stop()
	a.follower.Wait()
	_, err = io.WriteString(input, "pragma journal_mode=wal; create table t(x); insert into t values(42); begin; insert into t values(43); select 'ready';\n")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(output, make([]byte, len("wal\nready\n"))); err != nil {
		t.Fatal(err)
	}
	if err := a.saveChanges(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	b.write("x.db-wal", "of an older database")
	b.acquire()
	got, err := exec.Command("sqlite3", filepath.Join(b.dir, "x.db"), "pragma integrity_check; select * from t").CombinedOutput()
	if err != nil || string(got) != "ok\n42\n" {
		t.Errorf("%q, %v; logged %s", got, err, a.logged.String())
	}
	if err := errors.Join(input.Close(), program.Wait()); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(a.dir); err != nil || len(left) != 2 {
		t.Errorf("a has %v, %v", left, err)
	}
}

// The copy of a database that no program has open changes the folder, and must not lead to copies
// without end.
func TestSQLiteRests(t *testing.T) {
	testenv.Command(t, "sqlite3", "sqlite3")
	a := newHolder(t, newFake())
	a.hold()
	if out, err := exec.Command("sqlite3", filepath.Join(a.dir, "x.db"), "pragma journal_mode=wal; create table t(x);").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for range 2 {
		if err := a.saveChanges(t.Context(), false); err != nil {
			t.Fatal(err)
		}
	}
	if p, err := a.begin(t.Context(), false); !errors.Is(err, errUnchanged) {
		t.Errorf("%v, %v", p, err)
	}
}

func TestListAndRemove(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newDevice(t, c)
	a.write("x", strings.Repeat("x", 5*chunkBytes))
	a.acquire()
	b.write("y", "y")
	b.sync()
	all, err := List(t.Context(), c)
	if err != nil || len(all) != 2 || all[0].Name != "boiler" || all[0].Token != 1 || all[1].Name != "/etc/app" || all[1].Bytes == 0 {
		t.Errorf("%+v, %v", all, err)
	}
	if err := Remove(t.Context(), c, "/etc/app"); err != nil {
		t.Error(err)
	}
	if err := Remove(t.Context(), c, "/etc/app"); !errors.Is(err, ErrNotKept) {
		t.Error(err)
	}
	c.check(t, a.store)
}

// A save continues after an interruption. Afterwards the cluster has no superfluous chunks.
func TestInterruptedSave(t *testing.T) {
	c := newFake()
	a := newDevice(t, c)
	noise := make([]byte, 10*chunkBytes)
	if _, err := io.ReadFull(mathrand.NewChaCha8([32]byte{}), noise); err != nil {
		t.Fatal(err)
	}
	a.write("x", string(noise))
	a.write("y", "y")
	for left := 1; ; left = 3 {
		ctx, cancel := context.WithCancel(t.Context())
		c.before = func() {
			if left--; left < 0 {
				cancel()
			}
		}
		err := a.pass(ctx)
		cancel()
		if err == nil {
			break
		}
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	if c.written > 11*chunkBytes {
		t.Errorf("%d bytes were written for %d", c.written, len(noise))
	}
	c.check(t, a.store)
	// After an interruption, the device saves other content.
	for _, text := range []string{"1", "22"} { // all pieces differ
		a.write("x", text+string(noise))
		left := 2
		ctx, cancel := context.WithCancel(t.Context())
		c.before = func() {
			if left--; left < 0 && text == "1" {
				cancel()
			}
		}
		if err := a.pass(ctx); (err != nil) != (text == "1") {
			t.Fatal(err)
		}
		cancel()
	}
	c.check(t, a.store)
}

// The first save of a device is interrupted, and its chunks are removed. Then the save continues.
func TestRemoveDuringTheFirstSave(t *testing.T) {
	c := newFake()
	a := newDevice(t, c)
	noise := make([]byte, 10*chunkBytes)
	if _, err := io.ReadFull(mathrand.NewChaCha8([32]byte{}), noise); err != nil {
		t.Fatal(err)
	}
	a.write("x", string(noise))
	ctx, cancel := context.WithCancel(t.Context())
	left := 3
	c.before = func() {
		if left--; left < 0 {
			cancel()
		}
	}
	if err := a.pass(ctx); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if err := Remove(t.Context(), c, "/etc/app"); err != nil {
		t.Fatal(err)
	}
	a.sync()
	c.check(t, a.store)
}

// hold acquires the lock and stops the goroutine that saves changes. The test saves them itself.
func (h *holder) hold() {
	h.acquire()
	h.stop()
	h.follower.Wait()
}

// This test makes random changes, saves, crashes, late writes and moves of the lock. Each new owner
// must start with the newest version that an owner saved. If it was the last owner itself, it must
// start with its own files.
func TestFilesFollowTheLockAlways(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed := range *mergeSeeds {
		r := mathrand.New(mathrand.NewPCG(seed, 1))
		c := newFake()
		holders := []*holder{newHolder(t, c), newHolder(t, c), newHolder(t, c)}
		now := holders[0]
		now.write("root", "never changes")
		now.hold()
		saved := now.content(false)
		names := []string{"a", "b", "folder/x", "folder/y"}
		for i := range 60 {
			name := names[r.IntN(len(names))]
			switch r.IntN(8) {
			case 0:
				now.remove(name)
			case 1, 2:
				now.write(name, fmt.Sprint(i))
			case 3, 4:
				if err := now.saveChanges(t.Context(), false); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
				saved = now.content(false)
			case 5: // a device without the lock writes, and an earlier owner also tries to save
				late := holders[r.IntN(len(holders))]
				if late == now {
					continue
				}
				late.write(name, "late "+fmt.Sprint(i))
				if late.stop != nil {
					if err := late.saveChanges(t.Context(), false); !errors.Is(err, errLockLost) {
						t.Errorf("seed %d: a late save: %v", seed, err)
					}
				}
			case 6: // the program ends, and another device may be next
				now.Save(t.Context())
				saved = now.content(false)
				fallthrough
			default: // the device dies
				before := now
				now = holders[r.IntN(len(holders))]
				want := saved
				if now == before {
					want = now.content(false)
				}
				now.hold()
				now.expect(fmt.Sprintf("seed %d, step %d", seed, i), false, want)
				saved = want
			}
		}
		c.check(t, now.store)
	}
}

// Without the program sqlite3, a database moves only after its program has closed it. Before that
// the device skips the database and logs the reason.
func TestSQLiteWithoutItsProgram(t *testing.T) {
	t.Setenv("PATH", "")
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("x.db", sqliteMagic+"1")
	a.write("other", "")
	a.hold()
	a.write("x.db", sqliteMagic+"2")
	a.write("x.db-wal", "in use")
	if err := a.saveChanges(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	if got := a.logged.String(); !strings.Contains(got, "x.db is left alone") || !strings.Contains(got, "sudo apt install sqlite3") {
		t.Errorf("logged %q", got)
	}
	b.write("x.db", sqliteMagic+"of b")
	b.write("x.db-wal", "of b")
	b.isRefused("x.db")
	must(t, Accept(t.Context(), c, "boiler"))
	b.hold()
	b.expect("b", false, map[string]string{"x.db": "-rw-r--r-- " + sqliteMagic + "1", "other": "-rw-r--r-- "})
	b.expect("b had before", true, map[string]string{"x.db": "-rw-r--r-- " + sqliteMagic + "of b", "x.db-wal": "-rw-r--r-- of b"})
	b.write("x.db", sqliteMagic+"3")
	b.Save(t.Context())
	a.remove("x.db-wal")
	a.hold()
	a.expect("a", false, map[string]string{"x.db": "-rw-r--r-- " + sqliteMagic + "3", "other": "-rw-r--r-- "})
}

func TestFilesAreNotReplacedUnderAProgram(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("state.json", "1")
	a.acquire()
	a.Save(t.Context())
	a.inUse = func() bool { return true }
	a.acquire()
	a.Save(t.Context())
	b.acquire()
	b.write("state.json", "2")
	b.Save(t.Context())
	a.isRefused("was started by hand")
	a.expect("a", false, map[string]string{"state.json": "-rw-r--r-- 1"})
}
