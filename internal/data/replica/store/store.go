// Package store keeps the copy of the data on one device: plain files, and a private directory with a redo
// journal and restore points.
//
// A standby appends the bytes that differ to the journal, and flushes once for each version. A checkpoint
// replays the journal into the folders: when it is full, once an hour, and before the program starts.
// Recovery is the same replay. So after a power cut at any write, the device has its last confirmed version
// or the next one. Only a first copy bypasses the journal, because it has no version to lose.
//
// Before a replay, the checkpoint writes the operations that would undo it: a restore point. If no other
// device may have the old content, it also keeps the affected files until a person removes them.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/filelock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	defaultJournalBytes = 8 << 20
	defaultReserve      = 128 << 20
	// pointEvery is the longest time that a version waits in the journal.
	pointEvery = time.Hour
)

// ErrInUse means that another process has the Store open.
var ErrInUse = errors.New("another edgeraft replicates these folders")

// Config describes a Store.
type Config struct {
	Layout tree.Layout
	Dir    string // the private directory, outside of the folders
	// JournalBytes is the size at which the journal is replayed. Reserve is the room that is left to other
	// programs. 0 stands for the default.
	JournalBytes, Reserve int64
}

// Store is the copy on this device. It is not safe for concurrent use. After any error but that of a
// context, the caller must close it, and may open it again.
type Store struct {
	Config
	folders *tree.Folders
	state   state
	journal journal
	applier applier

	index   *tree.Index // the folders with the whole journal; nil until Scan
	scanned string      // the ID whose key the index uses
	key     tree.Key
	cache   *tree.Cache
	growth  int64     // room that the replay will take
	oldest  time.Time // of the first commit in the journal
	written int64
}

// Open opens a Store, and recovers its last version.
func Open(ctx context.Context, c Config) (*Store, error) {
	c.JournalBytes = cmp.Or(c.JournalBytes, defaultJournalBytes)
	c.Reserve = cmp.Or(c.Reserve, defaultReserve)
	folders, err := tree.Open(c.Layout)
	if err != nil {
		return nil, err
	}
	s := &Store{Config: c, folders: folders, applier: applier{folders: folders, unflushed: tree.Unflushed{}}}
	if err = s.openPrivate(); err == nil {
		err = s.Checkpoint(ctx)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Store) openPrivate() (err error) {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	var st syscall.Stat_t
	if err := syscall.Stat(s.Dir, &st); err != nil || st.Uid != uint32(os.Geteuid()) || st.Mode&0o022 != 0 {
		return fmt.Errorf("%s must belong to this user, and be closed to others", s.Dir)
	}
	if s.journal.file, err = os.OpenFile(s.path(journalName), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600); err != nil {
		return err
	}
	if err := filelock.Try(s.journal.file, ErrInUse); err != nil {
		return fmt.Errorf("%s: %w", s.Dir, err)
	}
	err = errors.Join(
		os.MkdirAll(s.path(pointsName), 0o700), os.MkdirAll(s.path(keptName), 0o700),
		smallfile.SyncDir(s.Dir), smallfile.SyncDir(filepath.Dir(s.Dir)), s.loadState(),
	)
	if err != nil {
		return err
	}
	s.journal.salt = s.state.Salt
	return s.journal.load()
}

// Close closes the files. It loses no confirmed version.
func (s *Store) Close() {
	_ = s.applier.closeFile()
	_ = filelock.Close(s.journal.file)
	s.folders.Close()
}

// Folders returns the open folders.
func (s *Store) Folders() *tree.Folders { return s.folders }

// Copy describes the last durable version.
func (s *Store) Copy() takeover.Copy {
	if s.journal.committed > 0 && !s.state.Tainted {
		return s.journal.last.Copy
	}
	return s.state.Copy
}

// TakeWritten returns about the bytes that versions have written to the disk since the last call.
func (s *Store) TakeWritten() int64 {
	n := s.written
	s.written = 0
	return n
}

// Maintain looks for changes from outside, and makes the hourly restore point.
func (s *Store) Maintain(ctx context.Context) error {
	if err := s.verify(ctx); err != nil {
		return err
	}
	if s.state.Tainted || (s.journal.committed > 0 && !s.journal.midVersion() && time.Since(s.oldest) >= pointEvery) {
		return s.replay()
	}
	return nil
}

// Checkpoint gives the folders the last version, and drops the beginning of the next one.
func (s *Store) Checkpoint(ctx context.Context) error {
	if err := s.verify(ctx); err != nil {
		return err
	}
	return s.replay()
}

func (s *Store) replay() error {
	if s.journal.midVersion() {
		s.Unscan()
	}
	if s.journal.committed == 0 {
		return s.nextGeneration()
	}
	if s.state.Replaying == 0 {
		if err := s.preserve(); err != nil {
			return err
		}
		s.state.Replaying = s.journal.committed
		if err := s.saveState(); err != nil {
			return err
		}
	}
	if err := errors.Join(s.journal.replay(s.applier.apply), s.applier.finish()); err != nil {
		return fmt.Errorf("replay the journal: %w", err)
	}
	s.state.Commit = s.journal.last
	s.state.Whole = !s.state.Tainted
	s.state.Unique = s.state.Tainted
	s.state.Author = false
	return s.nextGeneration()
}

// preserve saves what the replay will overwrite.
func (s *Store) preserve() error {
	affected, err := s.affected()
	if err != nil {
		return err
	}
	if s.state.Unique {
		if err := s.keep(affected.losses()); err != nil {
			// No whole version in this journal was confirmed, and the old content must remain usable.
			return errors.Join(err, s.nextGeneration())
		}
	}
	if err := s.addPoint(affected); err != nil {
		return s.dropPoints() // the older ones build on the missing one
	}
	return nil
}

// Adopt declares the present content to be the data with a new ID. The caller has made a Checkpoint.
func (s *Store) Adopt(id string) error {
	s.state.Copy = takeover.Copy{ID: id, Version: takeover.Version{}.Live(), Whole: true, Time: s.state.Time}
	return s.becomeAuthor()
}

// Own hands the folders to the program, whose run has this Live version. The caller has made a Checkpoint.
// The restore points end, because nothing records how to undo the program's writes.
func (s *Store) Own(live takeover.Version) error {
	if err := s.dropPoints(); err != nil {
		return err
	}
	s.state.Version = live
	return s.becomeAuthor()
}

func (s *Store) becomeAuthor() (err error) {
	s.Unscan()
	s.state.Author = true
	s.state.Unique = true
	s.state.Filling = false
	if s.state.Folders, err = s.marks(); err != nil {
		return err
	}
	return s.saveState()
}

// Seal records the last version of a program that has ended. No device without it may be current.
func (s *Store) Seal(c Commit) error {
	s.state.Commit = c
	s.state.Unique = false
	return s.saveState()
}

// Distrust records that the program must not start on this copy. The caller has made a Checkpoint.
func (s *Store) Distrust() error {
	s.state.Whole = false
	return s.saveState()
}
