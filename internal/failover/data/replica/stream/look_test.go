package stream

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
)

func sql(t *testing.T, args ...string) string {
	t.Helper()
	lab.NeedCommand(t, "sqlite3", "sqlite3")
	out, err := exec.Command("sqlite3", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("sqlite3 %q: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// withJournal returns a pair whose standby has one row and "old" in its folder, and two rows and "new" with its journal.
func withJournal(t *testing.T) *pair {
	p := newPair(t, t.TempDir())
	sql(t, p.from+"/db", "pragma journal_mode=wal; create table t(x); insert into t values(1)")
	check(t, writeAt(p.from+"/config", 0, []byte("old")))
	p.connect()
	p.converge()
	sql(t, p.from+"/db", "insert into t values(2)")
	check(t, writeAt(p.from+"/config", 0, []byte("new")))
	p.send()
	if !p.store.Behind() {
		t.Fatal("the journal is empty")
	}
	return p
}

func (p *pair) expectRows(t *testing.T, whole bool, rows, config string) {
	t.Helper()
	text, err := os.ReadFile(p.to + "/config")
	check(t, err)
	got := sql(t, "-readonly", p.to+"/db", "select count(*) from t")
	if got != rows || string(text) != config || p.store.Copy().Whole != whole {
		t.Fatalf("the standby has %s rows and %q, as %+v", got, text, p.store.Copy())
	}
}

func TestLookAtStandbyIsNoEdit(t *testing.T) {
	p := withJournal(t)
	p.expectRows(t, true, "1", "old")
	if _, err := os.Stat(p.to + "/db-shm"); err != nil {
		t.Fatalf("the look has left no trace: %v", err)
	}
	check(t, p.store.Maintain(t.Context()))
	p.reopen()
	p.expectRows(t, true, "2", "new")

	// The traces neither disturb the restore points, nor outlast their database.
	p.connect()
	past, err := p.store.States().OpenSnapshot(t.Context(), p.store.States().List()[0].Number)
	check(t, err)
	past.Close()
	check(t, os.Remove(p.from+"/db"))
	p.converge()
	p.converge()
	if slices.ContainsFunc(p.store.States().List(), func(point store.Point) bool { return point.Kept }) {
		t.Errorf("the look is kept as an edit: %+v", p.store.States().List())
	}
}

// Opening a database with a WAL changes both, so the folders must not keep one beside a journal.
func TestStandbyDropsWALAtOnce(t *testing.T) {
	p := newPair(t, t.TempDir())
	sql(t, p.from+"/db", ".dbconfig no_ckpt_on_close on", "pragma journal_mode=wal; create table t(x); insert into t values(1)")
	check(t, writeAt(p.from+"/config", 0, []byte("old")))
	p.connect()
	p.converge()
	for range 2 {
		sql(t, p.from+"/db", "insert into t values(2)")
		p.send()
	}
	sql(t, p.to+"/db", "select count(*) from t")
	p.reopen()
	p.expectRows(t, true, "3", "old")
}

func TestJournalOutlastsEdit(t *testing.T) {
	edited := func(t *testing.T, edit func(config string) error) *pair {
		p := withJournal(t)
		check(t, edit(p.to+"/config"))
		check(t, p.store.Maintain(t.Context()))
		p.reopen()
		return p
	}
	t.Run("undone", func(t *testing.T) {
		aside := t.TempDir() + "/config"
		p := edited(t, func(config string) error { return os.Rename(config, aside) })
		check(t, os.Rename(aside, p.to+"/config"))
		p.expect(describe(t, p.from))
	})
	t.Run("accepted", func(t *testing.T) {
		p := edited(t, func(config string) error { return writeAt(config, 0, []byte("mine")) })
		p.expectRows(t, false, "1", "mine")
		check(t, p.store.MergeEdits(t.Context()))
		p.expectRows(t, false, "2", "mine")
	})
	t.Run("touched", func(t *testing.T) {
		p := edited(t, func(config string) error { return os.Chtimes(config, time.Time{}, time.Now().Add(time.Hour)) })
		p.expectRows(t, true, "2", "new")
	})
	t.Run("repaired", func(t *testing.T) {
		p := edited(t, func(config string) error { return writeAt(config, 0, []byte("mine")) })
		p.connect()
		p.expectRows(t, false, "2", "mine")
		p.send()
		p.expectRows(t, true, "2", "new")
	})
}

func TestReplayReplacesRunningProgram(t *testing.T) {
	p := newPair(t, t.TempDir())
	check(t, exec.Command("cp", "/bin/sleep", p.from+"/sleep").Run())
	p.connect()
	p.converge()
	program := exec.CommandContext(t.Context(), p.to+"/sleep", "1000")
	check(t, program.Start())
	t.Cleanup(func() { _ = program.Wait() })
	check(t, writeAt(p.from+"/sleep", 100, []byte("next version")))
	p.converge()
}

func TestRestoreWithoutCommitChangesNothing(t *testing.T) {
	p := withJournal(t)
	present := describe(t, p.from)
	p.expect(present)
	point := p.store.States().List()[0].Number
	check(t, p.store.RecordIntent(origin.Intent{ID: dataID + ".restored", OldID: dataID, Point: point}))
	errNoQuorum := errors.New("no quorum")
	if err := p.store.Restore(t.Context(), point, dataID+".restored", func() error { return errNoQuorum }); !errors.Is(err, errNoQuorum) {
		t.Fatal(err)
	}
	p.reopen()
	if p.expect(present); p.store.Copy().ID != dataID {
		t.Fatalf("the copy is %+v", p.store.Copy())
	}
	// The commit may still arrive.
	intent := p.store.Intents()[0]
	check(t, p.store.Restore(t.Context(), intent.Point, intent.ID, committed))
	p.expectRows(t, true, "1", "old")
}
