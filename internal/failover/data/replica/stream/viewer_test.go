package stream

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
)

// view opens a database, and returns when the command has printed something.
func view(t *testing.T, db, command string) (closeViewer func()) {
	viewer := exec.CommandContext(t.Context(), "sqlite3", db)
	in, err := viewer.StdinPipe()
	check(t, err)
	out, err := viewer.StdoutPipe()
	check(t, err)
	check(t, viewer.Start())
	_, err = fmt.Fprintln(in, command)
	check(t, err)
	_, err = out.Read(make([]byte, 1))
	check(t, err)
	return func() {
		check(t, in.Close())
		check(t, viewer.Wait())
	}
}

func TestViewersOfAStandby(t *testing.T) {
	const (
		queried = "select count(*) from t;"
		reading = "begin; " + queried
		unused  = ".print open"
		keepWAL = ".dbconfig no_ckpt_on_close on"
	)
	for name, c := range map[string]struct {
		mode    string
		viewers []string
		refuses bool
	}{
		"WAL":              {mode: "wal", viewers: []string{queried, reading}, refuses: true},
		"no query yet":     {mode: "wal", viewers: []string{unused}},
		"exclusive":        {mode: "wal", viewers: []string{".once /dev/null\npragma locking_mode=exclusive;\n" + queried}, refuses: true},
		"both":             {mode: "wal", viewers: []string{queried, unused}, refuses: true},
		"rollback journal": {mode: "delete", viewers: []string{queried, reading}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, t.TempDir())
			sql(t, p.from+"/db", keepWAL, "pragma journal_mode="+c.mode+"; create table t(x); insert into t values(1)")
			check(t, writeAt(p.from+"/config", 0, []byte("old")))
			check(t, os.RemoveAll(p.from+"/db-shm"))
			p.connect()
			p.converge()
			before, err := os.Stat(p.to + "/db")
			check(t, err)
			var viewers []func()
			for _, command := range c.viewers {
				viewers = append(viewers, view(t, p.to+"/db", command))
			}

			sql(t, p.from+"/db", keepWAL, "insert into t values(2)")
			check(t, os.RemoveAll(p.from+"/db-shm"))
			p.send()
			check(t, p.store.Verify(t.Context()))
			if obstacle := p.store.Obstacle(); (obstacle != nil) != c.refuses {
				t.Errorf("the obstacle is %v", obstacle)
			}
			if refusal := p.store.Checkpoint(t.Context()); (refusal != nil) != c.refuses {
				t.Errorf("the replay says: %v", refusal)
			}
			after, err := os.Stat(p.to + "/db")
			check(t, err)
			if !os.SameFile(before, after) {
				t.Error("the viewers have another file than the next program, so its locks would not stop them")
			}
			for _, closeViewer := range slices.Backward(viewers) {
				closeViewer()
			}
			check(t, p.store.Obstacle())
			p.reopen()
			p.connect()
			p.converge()
			p.expectRows(t, true, "2", "old")
		})
	}
}

func TestViewerOfAnUnchangedDatabaseIsNoObstacle(t *testing.T) {
	p := newPair(t, t.TempDir())
	sql(t, p.from+"/db", "pragma journal_mode=wal; create table t(x)")
	p.connect()
	p.converge()
	defer view(t, p.to+"/db", "select count(*) from t;")()
	check(t, writeAt(p.from+"/config", 0, []byte("new")))
	p.send()
	check(t, p.store.Verify(t.Context()))
	check(t, p.store.Obstacle())
	check(t, p.store.Checkpoint(t.Context()))
}

func TestRestoreUnderAViewerIsRefusedInAdvance(t *testing.T) {
	p := newPair(t, t.TempDir())
	sql(t, p.from+"/db", "pragma journal_mode=wal; create table t(x)")
	p.connect()
	p.converge()
	sql(t, p.from+"/db", "insert into t values(1)")
	p.converge()
	points := p.store.States().List()
	number := points[len(points)-1].Number
	check(t, p.store.Restorable(t.Context(), number, saved.Standby))
	defer view(t, p.to+"/db", "select count(*) from t;")()
	if p.store.Restorable(t.Context(), number, saved.Standby) == nil {
		t.Error("the program would be stopped in vain")
	}
	err := p.store.Restore(t.Context(), number, p.store.Copy().ID+".1", func() error { return nil })
	if after := p.store.States().List(); err == nil || len(after) != len(points) {
		t.Errorf("the restore says %v, and leaves the states %+v", err, after)
	}
}
