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

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// maxPinnedBlocks is the most that is read while a database cannot checkpoint. More is read beforehand.
	maxPinnedBlocks = 2048
	// yieldTime is the time that a program gets to reset an overgrown WAL.
	yieldTime = time.Second
	// followedStamp marks the entry of a followed database. It matches no file, and its hashes say nothing about
	// the file once the Follower has ended.
	followedStamp = -1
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

// isIndex reports whether a file is the index of a WAL. No version has one: it holds no data, and SQLite writes
// it anew at the first connection, also at one that only reads a standby's copy.
func (s *scanner) isIndex(p string, size int64) bool {
	db, ok := strings.CutSuffix(p, sqlite.IndexSuffix)
	if !ok || tree.CheckPath(db) != nil {
		return false
	}
	isFile := func(p string) bool {
		e, _ := s.folders.Stat(p) // without it, the index is copied like any file
		return e.Is(tree.File)
	}
	return isFile(db) && (size%sqlite.IndexUnit == 0 || isFile(db+sqlite.WALSuffix))
}

// databaseEvent reports whether a Follower covers an event. It has its own events of each write since its start,
// and updateDatabase has taken the earlier ones.
func (s *scanner) databaseEvent(p string, mask uint32) bool {
	db := databaseOf(p)
	switch {
	case s.databases[db] == nil:
		if db != p {
			s.mark(db, false) // the program may have opened it
		}
		return false
	case mask&nameEvents != 0:
		s.unfollow(db)
		return false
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
	wholePages := found.Size > 0 && found.Size%sqlite.MinPageSize == 0
	if s.ended || !wholePages {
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
	s.drainEvents() // the writes before the Follower came
	s.damage.attach(p, id)
	db := &database{Follower: follower, id: id, reopened: old != nil}
	now, _ := s.folders.Stat(p) // without it, the whole file is read
	if good, first := s.expected(p, now); good == nil {
		db.unread = []span{{0, tree.Blocks(tree.MaxBytes)}}
	} else {
		old = good
		db.uncertain = good.Stamp != now.Stamp || (first && !s.damage.certain)
		db.unchecked = db.uncertain || s.doubted[p] || (first && !s.skips(found))
		db.reopened = db.reopened && db.unchecked
	}
	delete(s.written, p)
	delete(s.doubted, p)
	s.unsettled.remove(p)
	s.appends.forget(p)
	e := old.Clone()
	e.Put(found.Meta)
	e.Stamp = tree.Stamp{Inode: found.Stamp.Inode, Changed: followedStamp}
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
	follower, err := s.group.Follow(db, wal, shm)
	return follower, id, err
}

// unfollow has a database read whole: its last connection ignores all locks, and others may have come and gone.
func (s *scanner) unfollow(p string) {
	db := s.databases[p]
	if db == nil {
		return
	}
	db.Close()
	delete(s.databases, p)
	s.followers.Delete(p)
	s.mark(p, false)
	for _, suffix := range companions {
		s.mark(p+suffix, false)
	}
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
	if err := tree.CheckSize(1, size); err != nil {
		return err
	}
	if len(db.unread) == 0 {
		return nil
	}
	e := s.get(p).Clone()
	meta := e.Meta
	meta.Size = size
	e.Put(meta)
	s.damage.useDiskHashes(p, e)
	began := time.Now()
	for _, unread := range db.unread {
		if err := s.key.Rehash(ctx, e, from, unread.first, unread.end, s.cacheForSenders()); err != nil {
			return err
		}
	}
	s.damage.useGoodHashes(p, e)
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
		case errors.Is(err, sqlite.ErrClosed), errors.Is(err, sqlite.ErrMissed):
			s.unfollow(p)
		case !errors.Is(err, sqlite.ErrBusy):
			worst = s.folders.Explain(p, err)
		}
		s.restless = p
		worst = cmp.Or(worst, ErrRestless)
	}
	return worst
}
