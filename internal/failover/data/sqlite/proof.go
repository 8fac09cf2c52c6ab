package sqlite

// writes counts the inotify events of a database file and of its WAL. Linux queues an event before the write
// returns, and keeps the order. It merges equal events that follow each other, so only a change of a count has
// a meaning.
type writes struct {
	wal, database uint64
	walAtDatabase uint64 // wal at the last write to the database
	unclosed      bool   // the database was written since a connection last closed the WAL
	// untraced says that events are lost, or that a writer has closed the database without a WAL, as cp does.
	untraced bool
}

func (w *writes) walWritten() { w.wal++ }

func (w *writes) walClosed() { w.unclosed = false }

func (w *writes) databaseWritten() {
	w.database++
	w.walAtDatabase = w.wal
	w.unclosed = true
}

func (w *writes) databaseClosed() { w.untraced = w.untraced || w.unclosed }

// observation describes a look at which a Follower has read all committed frames.
type observation struct {
	writes
	// complete says that those writes had left no further frame, and that a backfill was still to come.
	complete bool
}

// provesReset reports whether a reset of the WAL since the look has taken no unread frame with it. Such a frame
// would have been written to the WAL, and after that to the database.
func (s observation) provesReset(now writes) bool {
	return now.database == s.database || (s.complete && now.walAtDatabase == s.wal)
}

// rest describes a database between two checkpoints.
type rest struct {
	stamp
	written    uint64 // writes.database
	salt       [8]byte
	backfilled uint32
}

// overwrites reports whether the database file has changed since an earlier rest without a checkpoint.
func (r rest) overwrites(earlier rest) bool {
	changed := r.stamp != earlier.stamp || r.written != earlier.written
	return earlier.exists && changed && r.salt == earlier.salt && r.backfilled <= earlier.backfilled
}
