package capture

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/sqlite"
)

const (
	// maxPinnedBlocks is the most that is read while a database cannot checkpoint. More is read beforehand.
	maxPinnedBlocks = 2048
	// yieldTime is the time that a program gets to reset an overgrown WAL.
	yieldTime = time.Second
	// closeTime is the time that the last connection gets for its checkpoint.
	closeTime = 10 * time.Second
	// unreadStamp marks an entry that has its date before its hashes, so that a difference proves nothing.
	unreadStamp = -1
)

// database is a SQLite database that the program has open in WAL mode. A version has it as one file, as
// after a checkpoint.
type database struct {
	*sqlite.Follower
	unread   []span
	reopened bool // the file was read before, so a whole read counts as a reread

	id        fileID
	unchecked bool // its hashes are from before it was followed, and need a check
	uncertain bool // a difference from those hashes may be a write
	doubted   []span

	events   uint32    // of the database file since the last snapshot; IN_CLOSE_WRITE only after IN_MODIFY
	untraced bool      // it may have been written without SQLite since then
	closing  time.Time // since when the Follower has ended
}

// span has the blocks from first up to end.
type span struct{ first, end int64 }

var companions = []string{sqlite.WALSuffix, sqlite.IndexSuffix}

// databaseOf returns the database to which a WAL or its index would belong, and otherwise p.
func databaseOf(p string) string {
	for _, suffix := range companions {
		if db, ok := strings.CutSuffix(p, suffix); ok && tree.CheckPath(db) == nil {
			return db
		}
	}
	return p
}

// databaseEvent reports whether a Follower covers an event.
func (s *scanner) databaseEvent(p string, mask uint32) bool {
	db := databaseOf(p)
	switch {
	case s.databases[db] == nil:
		if db != p {
			s.mark(db, false) // the program may have opened it
		}
		return false
	case mask&nameEvents != 0:
		// The last checkpoint would hide the write of one who has closed the file just before.
		s.databases[db].untraced = s.databases[db].untraced || s.databases[db].events&unix.IN_CLOSE_WRITE != 0
		s.unfollow(db)
		return false
	case db == p && (mask&unix.IN_MODIFY != 0 || s.databases[db].events != 0):
		s.databases[db].events |= mask & (unix.IN_MODIFY | unix.IN_CLOSE_WRITE)
	}
	return db != p || mask&unix.IN_ATTRIB == 0
}

// updateDatabase reports whether a file belongs to a database that is followed, from now on or already.
func (s *scanner) updateDatabase(p string, found *tree.Entry) (followed bool, err error) {
	if db := databaseOf(p); db != p {
		return s.databases[db] != nil, nil
	}
	old := s.get(p)
	if s.databases[p] != nil {
		if old.Stamp.Inode != found.Stamp.Inode {
			s.unfollow(p)
		} else if old.Mode != found.Mode || old.Owner != found.Owner || old.Attributes != found.Attributes {
			e := old.Clone()
			e.Mode = found.Mode
			e.Owner = found.Owner
			e.Attributes = found.Attributes
			s.stage(p, e)
		}
		return true, nil
	}
	if found.Size == 0 || found.Size%sqlite.MinPageSize != 0 {
		return false, nil
	}
	s.between("before a database is followed")
	follower, id, err := s.follow(p)
	if errors.Is(err, sqlite.ErrBusy) {
		s.restless = p
		return false, ErrRestless
	}
	if err != nil {
		return false, nil // it is read like any file
	}
	s.between("after a database is followed")
	db := &database{Follower: follower, id: id}
	s.damage.attach(p, id)
	db.reopened = old != nil
	now, _ := s.folders.Stat(p) // without it, the whole file is read
	if remains, ok := s.takeRemains(p, found); ok {
		db.unread = remains
	} else if good, first := s.expected(p, now); good == nil {
		db.unread = []span{{0, tree.Blocks(tree.MaxBytes)}}
	} else {
		old = good
		db.uncertain = (good.Stamp != now.Stamp && !s.isUnwritten(p, good, now, first)) || (first && !s.damage.certain)
		db.unchecked = db.uncertain || s.doubted[p] || (first && !s.skips(found))
		db.reopened = db.reopened && db.unchecked
	}
	delete(s.written, p)
	delete(s.doubted, p)
	s.unsettled.remove(p)
	delete(s.appends.files, p)
	e := old.Clone()
	e.Put(found.Meta)
	e.Stamp = tree.Stamp{Inode: found.Stamp.Inode} // matches no file, so the database is read again after its close
	if db.unread != nil {
		e.Stamp.Changed = unreadStamp
	}
	s.stage(p, e)
	for _, suffix := range companions {
		s.stage(p+suffix, nil)
	}
	s.databases[p] = db
	s.followers.Store(p, follower)
	return true, nil
}

func (s *scanner) follow(p string) (*sqlite.Follower, fileID, error) {
	shm, err := s.folders.Read(p + sqlite.IndexSuffix)
	if err != nil {
		return nil, fileID{}, err
	}
	wal, walErr := s.folders.Read(p + sqlite.WALSuffix)
	db, err := s.folders.Read(p)
	if time.Now().Before(s.yieldTill) {
		err = sqlite.ErrBusy
	}
	if err = cmp.Or(walErr, err); err != nil {
		for _, file := range []*os.File{shm, wal, db} {
			_ = file.Close() // it may be nil
		}
		return nil, fileID{}, err
	}
	id := identify(db)
	follower, err := sqlite.Follow(db, wal, shm)
	return follower, id, err
}

func (s *scanner) unfollow(p string) {
	db := s.databases[p]
	if db == nil {
		return
	}
	if pages, pageSize, ok := db.Remainder(); ok && !db.untraced && !db.unchecked {
		db.notePages(pages, pageSize)
		s.remains[p] = db.unread
	}
	db.Close()
	delete(s.databases, p)
	s.followers.Delete(p)
	s.mark(p, false)
	for _, suffix := range companions {
		s.mark(p+suffix, false)
	}
}

// takeRemains returns the only blocks in which a database may differ from its entry, if it is known which
// those are. A write after the end of its Follower may have been anywhere.
func (s *scanner) takeRemains(p string, found *tree.Entry) (spans []span, ok bool) {
	spans, ok = s.remains[p]
	delete(s.remains, p)
	old := s.get(p)
	if !ok || s.written[p] || s.doubted[p] || old.Stamp.Inode != found.Stamp.Inode || found.Stamp.Linked || s.readsAnyway(found) {
		return nil, false
	}
	return append(spans, resized(old.Size, found.Size)), true
}

// resized returns the blocks between two ends of a file.
func resized(from, to int64) span { return span{min(from, to) / tree.BlockSize, tree.Blocks(to)} }

// cutDatabases reads all databases as of one instant.
func (s *scanner) cutDatabases(ctx context.Context) error {
	snapshots := map[string]sqlite.Snapshot{}
	failures := map[string]error{}
	var last string
	for p := range s.databases {
		failures[p] = s.checkDatabase(ctx, p)
	}
	for p, db := range s.databases {
		if failures[p] != nil {
			continue
		}
		if snapshot, err := db.Snapshot(); err != nil {
			failures[p] = err
		} else {
			snapshots[p] = snapshot
			last = p
		}
	}
	s.between("within the snapshots")
	for p, snapshot := range snapshots {
		if p != last && !snapshot.Newest() {
			failures[p] = sqlite.ErrBusy
		}
	}
	large := map[string]int64{}
	for p, snapshot := range snapshots {
		if s.databases[p].note(snapshot, s.get(p).Size) > maxPinnedBlocks {
			large[p] = snapshot.Size()
			failures[p] = cmp.Or(snapshot.Release(), failures[p])
		} else {
			failures[p] = cmp.Or(s.readSnapshot(ctx, p, snapshot), failures[p])
		}
	}
	for p, size := range large {
		failures[p] = cmp.Or(s.readDatabase(ctx, p, s.databases[p], size), sqlite.ErrBusy)
	}
	return s.judge(failures)
}

// readSnapshot reads the unread and the doubted blocks, and releases the snapshot.
func (s *scanner) readSnapshot(ctx context.Context, p string, snapshot sqlite.Snapshot) error {
	var doubted *tree.Entry
	err := s.readDatabase(ctx, p, snapshot, snapshot.Size())
	if err == nil {
		doubted, err = s.readDoubted(ctx, p, snapshot)
	}
	if err = cmp.Or(snapshot.Release(), err); err == nil {
		s.databases[p].events = 0
		s.databases[p].untraced = false
		s.examineDatabase(p, doubted)
	}
	return err
}

// note adds the changes of a snapshot to the unread blocks, and returns their number. known is the size
// of the database when it was last read.
func (db *database) note(snapshot sqlite.Snapshot, known int64) (blocks int64) {
	db.notePages(snapshot.TakeChanges())
	size := snapshot.Size()
	if size != known {
		db.unread = extend(db.unread, resized(known, size))
	}
	for _, s := range db.unread {
		blocks += max(0, min(s.end, tree.Blocks(size))-s.first)
	}
	return blocks
}

func (db *database) notePages(pages []uint32, pageSize int64) {
	for _, page := range pages {
		at := int64(page) * pageSize
		db.unread = extend(db.unread, span{at / tree.BlockSize, tree.Blocks(at + pageSize)})
	}
}

func extend(spans []span, next span) []span {
	if n := len(spans); n > 0 && spans[n-1].first <= next.first && next.first <= spans[n-1].end {
		spans[n-1].end = max(spans[n-1].end, next.end)
		return spans
	}
	return append(spans, next)
}

func (s *scanner) readDatabase(ctx context.Context, p string, from io.ReaderAt, size int64) error {
	db := s.databases[p]
	if err := tree.CheckSize(1, size); err != nil || len(db.unread) == 0 {
		return err
	}
	e := s.get(p).Clone()
	meta := e.Meta
	meta.Size = size
	e.Put(meta)
	s.damage.reveal(p, e)
	began := time.Now()
	for _, unread := range db.unread {
		if err := s.key.Rehash(ctx, e, from, unread.first, unread.end, s.cacheForSenders()); err != nil {
			return err
		}
	}
	s.damage.conceal(p, e)
	if db.reopened {
		s.rereading += time.Since(began)
	}
	db.reopened = false
	db.unread = nil
	if !e.Equal(s.get(p)) {
		e.ModTime = time.Now().UnixNano()
		s.stage(p, e)
		s.unflushed.Add(p + sqlite.WALSuffix)
	}
	return nil
}

// judge gives up the databases whose followers have failed, and returns the worst failure.
func (s *scanner) judge(failures map[string]error) (worst error) {
	for p, err := range failures {
		switch {
		case err == nil:
			continue
		case errors.Is(err, sqlite.ErrOvergrown):
			s.yieldTill = time.Now().Add(yieldTime)
			s.unfollow(p)
		case errors.Is(err, sqlite.ErrClosed):
			s.noteClosed(p)
		case !errors.Is(err, sqlite.ErrBusy):
			worst = s.folders.Explain(p, err)
		}
		s.restless = p
		worst = cmp.Or(worst, ErrRestless)
	}
	return worst
}

// noteClosed gives up a database whose Follower has ended. The writes of its last checkpoint must still count
// as those of a followed database, or all of it would be read again.
func (s *scanner) noteClosed(p string) {
	db := s.databases[p]
	if db == nil {
		return
	}
	db.closing = cmp.Or(db.closing, time.Now())
	if db.Closing() && s.get(p).Size > s.allowance && time.Since(db.closing) < closeTime {
		return
	}
	s.drainEvents()
	s.unfollow(p)
}
