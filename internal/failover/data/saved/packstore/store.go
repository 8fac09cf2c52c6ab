package packstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	packSuffix  = ".pack"
	stateSuffix = ".state"
	// unfinishedSuffix marks a file that is still being written. smallfile.Replace uses the same suffix.
	unfinishedSuffix = ".new"
)

// ErrNoState means that a saved state has expired or was dropped.
var ErrNoState = errors.New("the saved state no longer exists")

// Summary is what people see of a saved state.
type Summary struct {
	Number uint64    `json:"number"`
	Time   time.Time `json:"time"`
	Reason Reason    `json:"reason,omitempty"`
	// Size is the room that a point has added to the earlier states. For a kept state it is all the room that the state
	// takes.
	Size int64 `json:"size"`
	// Kept is true if the state stays until a person drops it.
	Kept bool `json:"kept,omitempty"`
	// Partial means that the state has only some files. A restore lays them over the present data.
	Partial bool `json:"partial,omitempty"`
	// Borrowed is the number of bytes for which the state relies on the folders and the trash.
	Borrowed int64 `json:"borrowed,omitempty"`
	// Lacks names a file of which the state has lost blocks, or is "". The other files can be exported.
	Lacks string `json:"lacks,omitempty"`
	// Edit names what a person had changed on this device before the data of the holder replaced it.
	Edit string `json:"edit,omitempty"`
}

// StandsAlone reports whether the packs have all of the state.
func (s Summary) StandsAlone() bool { return s.Borrowed == 0 && s.Lacks == "" }

// mayBorrow reports whether the packs may leave blocks of the state to a lender. That is so only for a point that
// already borrows or lacks something. Any other state keeps a copy of all its blocks.
func (s Summary) mayBorrow() bool { return !s.Kept && !s.StandsAlone() }

// State describes a saved state. Only Borrowed and Lacks change after Save.
type State struct {
	Summary
	Made time.Time `json:"made"`
	// Runtime is the runtime of the device when the state was saved. The state's age counts from it.
	Runtime time.Duration `json:"runtime"`
	// Lineage gives the key of the state's hashes.
	Lineage string   `json:"lineage"`
	Folders []string `json:"folders"`

	// Save sets the fields from here on, as well as Size and Borrowed.
	Sums tree.Sums `json:"sums"`
	// Root is the hash of the top piece of the state's list.
	Root uint64 `json:"root"`
	// LastPack is the newest pack at the time of the save. The next point counts its Size from there.
	LastPack uint32 `json:"last_pack"`
	// Used is the size of the state's files. It is 0 in a state of release 0.5.
	Used int64 `json:"used,omitempty"`
}

// Store is one directory of saved states. It is not safe for concurrent use, and stays usable after an error.
type Store struct {
	dir      string
	onDamage func(name string)
	// states is sorted by number.
	states []State
	// packs has the size of each pack.
	packs    map[uint32]int64
	lastPack uint32
	usage    Usage
	// catalog is nil until it is needed.
	catalog *catalog
	draft   draft
	// damaged has the frames that are known to be damaged, until their pack is removed.
	damaged map[framePos]bool
	// checked has the frames that HasIntact has read since the last Flush.
	checked map[framePos]bool
	// unsalvaged has the damaged frames whose intact blobs have yet to be stored anew.
	unsalvaged []framePos
	// oneCopy has the states whose file lacks one of its two frames. writeState removes them.
	oneCopy map[uint64]bool
	// mustRead has the files for which a lender's hashes have proved wrong, so that Resolve reads their blocks.
	mustRead map[string]bool
}

// Usage is the room that a Store takes.
type Usage struct {
	// Bytes is the size on the card.
	Bytes int64
	// Blobs is the number of blobs in the catalog when that was last in memory.
	Blobs int64
	// Written is the number of bytes that were written since Open.
	Written int64
}

// Open lists a directory, which need not exist. onDamage gets the name of each file that turns out to be damaged.
func Open(dir string, onDamage func(name string)) (*Store, error) {
	ps := &Store{
		dir: dir, onDamage: onDamage, packs: map[uint32]int64{}, damaged: map[framePos]bool{}, checked: map[framePos]bool{},
		oneCopy: map[uint64]bool{}, mustRead: map[string]bool{},
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return ps, nil
	}
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if err := ps.load(entry); err != nil {
			return nil, err
		}
	}
	return ps, nil
}

func (ps *Store) load(entry fs.DirEntry) error {
	suffix := filepath.Ext(entry.Name())
	number, err := strconv.ParseUint(strings.TrimSuffix(entry.Name(), suffix), 10, 64)
	switch {
	case suffix == unfinishedSuffix:
		// The error is ignored, because the card may be read-only.
		_ = os.Remove(filepath.Join(ps.dir, entry.Name()))
	// A file without a number belongs to somebody else.
	case err != nil:
	case suffix == stateSuffix:
		return ps.loadState(number)
	case suffix == packSuffix:
		info, err := entry.Info()
		if err != nil {
			return err
		}
		ps.notePack(uint32(number), info.Size())
	}
	return nil
}

func (ps *Store) report(number uint64, suffix string) {
	ps.onDamage(filepath.Base(ps.path(number, suffix)))
}

func (ps *Store) path(number uint64, suffix string) string {
	return filepath.Join(ps.dir, fmt.Sprintf("%016d%s", number, suffix))
}

func (ps *Store) find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(ps.states, number, func(s State, n uint64) int { return cmp.Compare(s.Number, n) })
}

// List returns the states in the order of their numbers.
func (ps *Store) List() []State { return slices.Clone(ps.states) }

// Usage returns the room that the Store takes, including the blocks that are not flushed yet.
func (ps *Store) Usage() Usage {
	u := ps.usage
	u.Bytes += ps.draft.out.End + int64(len(ps.states))*stateBytes
	return u
}

// Save makes a state durable. The state borrows the blocks that were not added, and the files in lent. Save fails for a
// kept state that would borrow.
func (ps *Store) Save(s State, index *tree.Index, lent map[string]bool) error {
	at, exists := ps.find(s.Number)
	if exists {
		return fmt.Errorf("state %d exists already", s.Number)
	}
	root, err := ps.writeList(s, index)
	if err != nil {
		return fmt.Errorf("write the list of a saved state: %w", err)
	}
	// The packs must be durable before the state that needs them.
	if err := ps.Flush(); err != nil {
		return err
	}
	s.Sums = index.Sums()
	s.Root = root
	s.Used = index.Used()
	s.LastPack = ps.lastPack
	// A point's Size counts only the packs after counted, which is the last pack of the previous state.
	var counted uint32
	if at > 0 && !s.Kept {
		counted = ps.states[at-1].LastPack
	}
	size, borrowed := ps.catalog.measure(index, lent, counted)
	s.Size = cmp.Or(s.Size, size+stateBytes)
	s.Borrowed = borrowed
	if s.Kept && borrowed > 0 {
		return fmt.Errorf("keep a state: %w", ErrMissingBlock)
	}
	if err := ps.checkSpareInode(); err != nil {
		return err
	}
	if err := ps.writeState(s); err != nil {
		return fmt.Errorf("write a saved state: %w", err)
	}
	ps.states = slices.Insert(ps.states, at, s)
	return nil
}

// checkSpareInode refuses a new file that would take the last inode, without which the device cannot replace any file.
func (ps *Store) checkSpareInode() error {
	var st syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(ps.dir), &st); err != nil {
		return fmt.Errorf("count the free inodes: %w", err)
	}
	// A file system without a limit of inodes, such as Btrfs, reports 0.
	if st.Files > 0 && st.Ffree <= 1 {
		return fmt.Errorf("add a file to %s: %w", ps.dir, syscall.ENOSPC)
	}
	return nil
}

// Drop removes a state, if it exists. Clean frees its room.
func (ps *Store) Drop(number uint64) error {
	at, exists := ps.find(number)
	if !exists {
		return nil
	}
	if err := os.RemoveAll(ps.path(number, stateSuffix)); err != nil {
		return err
	}
	ps.states = slices.Delete(ps.states, at, at+1)
	delete(ps.oneCopy, number)
	return smallfile.SyncDir(ps.dir)
}

// Release frees the memory, and forgets the blocks that are not flushed. The Store may be used again.
func (ps *Store) Release() {
	ps.discardDraft()
	ps.catalog = nil
}
