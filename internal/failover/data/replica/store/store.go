// Package store keeps the copy of the data on one device: plain files, and a private directory with a redo
// journal and restore points.
//
// A standby appends the bytes that differ to the journal, and flushes once for each version. A checkpoint
// replays the journal into the folders: when it is full, once an hour, and before the program starts.
// Recovery is the same replay. So after a power cut at any write, the device has its last confirmed version
// or the next one. Only a first copy bypasses the journal, because it has no version to lose.
//
// The hashes of all blocks are stored with the version (hashes.go). They tell damage from a write, and spare
// a standby the read of its files before it follows; it checks those afterwards (scrub.go).
//
// Package origin owns the stored state. The Store looks at the disk, calls a transition, and saves the result.
//
// Package saved holds the saved states. The Store decides when the folders become one (preserve.go, kept.go), and
// takes them back to one (restore.go). Open converts what formats 1 and 2 have stored (upgrade.go).
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/filelock"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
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
	// These two are those of saved.Config.
	CopyBytes int64
	Chosen    func() uint64
	// Paused is that of undochain.Config.
	Paused func() bool
	// Judge judges the file systems, and Boot identifies this boot of the device. Without them, all counts as a disk.
	Judge func(dir string) storage.Verdict
	Boot  string
}

// Store is the copy on this device. It is not safe for concurrent use. After any error but that of a
// context, the caller must close it, and may open it again.
type Store struct {
	Config
	states      *saved.States
	private     *safepath.Dir
	folders     *tree.Folders
	state       origin.State
	journal     journal.Journal
	journalFile *os.File // has the lock of the private directory
	applier     applier
	hashes      hashes // of the folders without the journal
	extent      Extent
	viewed      []string          // the databases that had a viewer at the last walk, and their WALs
	verdicts    []storage.Verdict // on the folders, and last on the private directory

	onlySaved   bool  // see OpenSaved
	unconverted error // see Unconverted
	deleted     deletions
	scrub       scrub
	budget      tree.Budget
	restoring   bool // the next point may take the reserve, and ends no other

	index   *tree.Index // the folders with the whole journal; nil until Scan
	scanned string      // the ID whose key the index uses
	key     tree.Key
	cache   *tree.Cache
	blocks  [2]tree.Block // of receiveBlock, which would otherwise allocate them each time
	growth  demand        // room that the replay will take
	oldest  time.Time     // of the first commit in the journal
	written int64
	// urgent says that the journal has a Move, crowds the disk, or removes a WAL or a rollback journal. A person who opened
	// that database would change it by its recovery, so the folders must not stay in that state.
	urgent bool
	// replayed has the bytes of the last replay that the packs have not followed yet, and packed their writes so far.
	replayed, packed int64
}

// Open opens a Store, and recovers its last version.
func Open(ctx context.Context, c Config) (*Store, error) {
	c.JournalBytes = cmp.Or(c.JournalBytes, defaultJournalBytes)
	c.Reserve = c.Reserved()
	folders, err := tree.Open(c.Layout)
	if err != nil {
		return nil, err
	}
	s := &Store{Config: c, folders: folders, applier: applier{folders: folders, unflushed: tree.Unflushed{}}}
	if err := s.recover(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Store) recover(ctx context.Context) error {
	if err := s.openPrivate(); err != nil {
		return err
	}
	if err := s.tidyPrivate(); err != nil {
		return fmt.Errorf("prepare %s: %w", s.Dir, err)
	}
	older, err := s.openOlder()
	if err != nil {
		return fmt.Errorf("list the saved states of an earlier release: %w", err)
	}
	if err := s.loadJournal(); err != nil {
		return err
	}
	if err := s.upgrade(ctx, older); err != nil {
		return fmt.Errorf("convert the copy of an earlier release: %w", err)
	}
	if err := s.judgeStorage(); err != nil {
		return err
	}
	if err := s.distrustHashes(ctx); err != nil {
		return err
	}
	return s.Checkpoint(ctx)
}

func (s *Store) openPrivate() (err error) {
	if s.private, err = safepath.MakeDir(s.Dir, 0o700); err != nil {
		return err
	}
	var st syscall.Stat_t
	if err := syscall.Stat(s.path(), &st); err != nil {
		return fmt.Errorf("read the owner of %s: %w", s.Dir, err)
	}
	if st.Uid != uint32(os.Geteuid()) || st.Mode&0o022 != 0 {
		return fmt.Errorf("%s must belong to this user, and be closed to others", s.Dir)
	}
	if s.journalFile, err = os.OpenFile(s.path(journalName), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600); err != nil {
		return err
	}
	if err := filelock.Try(s.journalFile, ErrInUse); err != nil {
		return fmt.Errorf("%s: %w", s.Dir, err)
	}
	if err := s.loadState(); err != nil {
		return err
	}
	if s.hashes, err = loadHashes(s.path(hashesName), journal.NoLimit); err != nil {
		return err
	}
	if err := s.openStates(); err != nil {
		return fmt.Errorf("list the saved states: %w", err)
	}
	return nil
}

func (s *Store) loadJournal() error {
	unverifiable := s.hashesDamaged()
	if unverifiable {
		s.noteDamage(s.shown(hashesName))
	}
	err := s.journal.Load(s.journalFile, s.state.Salt)
	if errors.Is(err, journal.ErrDamaged) || (err == nil && s.state.Replaying > s.journal.Committed()) {
		return s.loseJournal()
	}
	if err != nil {
		return err
	}
	if unverifiable && s.state.AwaitsRepair() {
		s.state.LoseProof() // nothing can vouch for the blocks that the replay saves
	}
	if s.Behind() && s.state.IsStaged(s.journal.Last().ID) {
		return s.emptyJournal()
	}
	return nil
}

// tidyPrivate removes what an interruption has left, and makes the directories durable.
func (s *Store) tidyPrivate() error {
	for _, name := range []string{importName, unfinishedName} {
		if err := os.RemoveAll(s.path(name)); err != nil {
			return err
		}
	}
	if err := smallfile.SyncDir(s.path()); err != nil {
		return err
	}
	return smallfile.SyncDir(s.path() + "/..")
}

// Close closes the files. It loses no confirmed version.
func (s *Store) Close() {
	_ = errors.Join(s.applier.closeFile(), s.applier.awaitFlush())
	if s.states != nil {
		s.states.Close()
	}
	_ = filelock.Close(s.journalFile)
	if s.folders != nil {
		s.folders.Close()
	}
	if s.private != nil {
		_ = s.private.Close()
	}
}

// Folders returns the open folders.
func (s *Store) Folders() *tree.Folders { return s.folders }

// Copy describes the last durable version.
func (s *Store) Copy() takeover.Copy {
	if s.Behind() && s.state.Phase != origin.Tainted {
		return s.journal.Last().Copy
	}
	return s.state.Copy
}

// TakeWritten returns about the bytes that versions have written to the disk since the last call.
func (s *Store) TakeWritten() int64 {
	packed := s.states.Usage().Written
	followed := min(packed-s.packed, s.replayed) // the first copy in the packs does not recur
	s.packed = packed
	s.replayed -= followed
	n := s.written + followed
	s.written = 0
	return n
}

// Maintain looks for changes from outside, and makes the hourly checkpoint.
func (s *Store) Maintain(ctx context.Context) error {
	if err := s.Verify(ctx); err != nil {
		return err
	}
	if err := s.MakeWay(ctx); err != nil {
		return err
	}
	if s.state.Phase == origin.Tainted || (s.Behind() && !s.journal.MidVersion() && time.Since(s.oldest) >= pointEvery) {
		return s.replay(ctx)
	}
	return nil
}
