package sqlite

import "testing"

// In the events, w is a write to the WAL, and d one to the database.
func TestProofOfAReset(t *testing.T) {
	for _, c := range []struct {
		name     string
		complete bool
		events   string
		proven   bool
	}{
		{"the frames were backfilled before the look", false, "w", true},
		{"the checkpoint has only frames that were read", true, "ddww", true},
		{"a transaction was under way at the look", false, "dw", false},
		{"a commit has come before the checkpoint", true, "wdw", false},
		{"a second checkpoint has followed", true, "dwd", false},
	} {
		seen := observation{writes: writes{wal: 7, database: 3, walAtDatabase: 2}, complete: c.complete}
		now := seen.writes
		for _, event := range c.events {
			if event == 'w' {
				now.walWritten()
			} else {
				now.databaseWritten()
			}
		}
		if got := seen.provesReset(now); got != c.proven {
			t.Errorf("%s: proven is %v", c.name, got)
		}
	}
}

func TestWriterWithoutAWALIsUntraced(t *testing.T) {
	var w writes
	w.databaseWritten()
	w.walClosed()
	w.databaseClosed()
	if w.untraced {
		t.Error("a connection counts as a stranger")
	}
	w.databaseWritten()
	w.databaseClosed()
	if !w.untraced {
		t.Error("cp counts as a connection")
	}
}
