package history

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
	// unfinishedSuffix is also that of smallfile.Replace.
	unfinishedSuffix = ".new"
)

// ErrNoState means that a saved state has expired or was dropped.
var ErrNoState = errors.New("the saved state no longer exists")

// Summary is what people see of a saved state.
type Summary struct {
	Number uint64    `json:"number"`
	Time   time.Time `json:"time"`
	Reason Reason    `json:"reason,omitempty"`
	Size   int64     `json:"size"` // that it has added to the earlier states; of a kept state, all that it takes
	// Kept is true if the state stays until a person drops it.
	Kept bool `json:"kept,omitempty"`
	// Partial is true if it has only some files. A restore lays them over the present data.
	Partial bool `json:"partial,omitempty"`
	// Borrowed is the number of bytes for which it relies on the folders and the trash.
	Borrowed int64 `json:"borrowed,omitempty"`
	// Lacks names a file of which it has lost blocks. The other files can be exported.
	Lacks string `json:"lacks,omitempty"`
	// Edit names what a person had changed on this device, and what the data of the holder has replaced.
	Edit string `json:"edit,omitempty"`
}

// StandsAlone reports whether the packs have all of the state.
func (s Summary) StandsAlone() bool { return s.Borrowed == 0 && s.Lacks == "" }

// mayBorrow is false for a state that has a claim to a copy of all its blocks.
func (s Summary) mayBorrow() bool { return !s.Kept && !s.StandsAlone() }

// State describes a saved state. Only Borrowed and Lacks change after Save.
type State struct {
	Summary
	Made    time.Time     `json:"made"`
	Runtime time.Duration `json:"runtime"` // of the device when it was saved
	Lineage string        `json:"lineage"` // for the key of its hashes
	Folders []string      `json:"folders"`

	// Save sets these.
	Sums     tree.Sums `json:"sums"`
	Root     uint64    `json:"root"`
	LastPack uint32    `json:"last_pack"`
	Used     int64     `json:"used,omitempty"` // by its files; release 0.5 has not stored it
}

// History is one directory of saved states. It is not safe for concurrent use, and stays usable after an error.
type History struct {
	dir        string
	onDamage   func(name string)
	states     []State          // by number
	packs      map[uint32]int64 // the size of each
	lastPack   uint32
	usage      Usage
	catalog    *catalog // nil until it is needed
	draft      draft
	damaged    map[place]bool
	checked    map[place]bool // frames that Sound has read since the last Flush
	unsalvaged []place
	single     map[uint64]bool // states whose file lacks one of its two frames
	doubted    map[string]bool // files for which a lender has vouched in vain, so that Resolve reads them
}

// Usage is what a History takes.
type Usage struct {
	Bytes   int64 // on the card
	Blobs   int64 // in the catalog, when that was last in memory
	Written int64 // bytes since Open
}

// Open lists a directory, which need not exist. onDamage gets the name of each file that turns out to be damaged.
func Open(dir string, onDamage func(name string)) (*History, error) {
	h := &History{
		dir: dir, onDamage: onDamage, packs: map[uint32]int64{}, damaged: map[place]bool{}, checked: map[place]bool{},
		single: map[uint64]bool{}, doubted: map[string]bool{},
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if err := h.load(entry); err != nil {
			return nil, err
		}
	}
	return h, nil
}

func (h *History) load(entry fs.DirEntry) error {
	suffix := filepath.Ext(entry.Name())
	number, err := strconv.ParseUint(strings.TrimSuffix(entry.Name(), suffix), 10, 64)
	switch {
	case suffix == unfinishedSuffix:
		_ = os.Remove(filepath.Join(h.dir, entry.Name())) // the card may be read-only
	case err != nil: // somebody else's file
	case suffix == stateSuffix:
		return h.loadState(number)
	case suffix == packSuffix:
		info, err := entry.Info()
		if err != nil {
			return err
		}
		h.notePack(uint32(number), info.Size())
	}
	return nil
}

func (h *History) report(number uint64, suffix string) {
	h.onDamage(filepath.Base(h.path(number, suffix)))
}

func (h *History) path(number uint64, suffix string) string {
	return filepath.Join(h.dir, fmt.Sprintf("%016d%s", number, suffix))
}

func (h *History) find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(h.states, number, func(s State, n uint64) int { return cmp.Compare(s.Number, n) })
}

// List returns the states in the order of their numbers.
func (h *History) List() []State { return slices.Clone(h.states) }

// Usage includes the blocks that are not flushed yet.
func (h *History) Usage() Usage {
	u := h.usage
	u.Bytes += h.draft.out.End + int64(len(h.states))*stateBytes
	return u
}

// Save makes a state durable. It borrows the blocks that were not added, and the files that the folders lend.
func (h *History) Save(s State, index *tree.Index, lent map[string]bool) error {
	at, exists := h.find(s.Number)
	if exists {
		return fmt.Errorf("state %d exists already", s.Number)
	}
	root, err := h.writeList(s, index)
	if err != nil {
		return fmt.Errorf("write the list of a saved state: %w", err)
	}
	if err := h.Flush(); err != nil {
		return err
	}
	s.Sums = index.Sums()
	s.Root = root
	s.Used = index.Used()
	s.LastPack = h.lastPack
	var counted uint32 // the last pack of the previous state
	if at > 0 && !s.Kept {
		counted = h.states[at-1].LastPack
	}
	size, borrowed := h.catalog.measure(index, lent, counted)
	s.Size = cmp.Or(s.Size, size+stateBytes)
	s.Borrowed = borrowed
	if s.Kept && borrowed > 0 {
		return fmt.Errorf("keep a state: %w", ErrMissingBlock)
	}
	if err := h.spareInode(); err != nil {
		return err
	}
	if err := h.writeState(s); err != nil {
		return fmt.Errorf("write a saved state: %w", err)
	}
	h.states = slices.Insert(h.states, at, s)
	return nil
}

// spareInode refuses a new file that would take the last inode, without which the device cannot replace any file.
func (h *History) spareInode() error {
	var st syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(h.dir), &st); err != nil {
		return fmt.Errorf("count the free inodes: %w", err)
	}
	if st.Files > 0 && st.Ffree <= 1 { // btrfs and others have no limit
		return fmt.Errorf("add a file to %s: %w", h.dir, syscall.ENOSPC)
	}
	return nil
}

// Drop removes a state, if it exists. Clean frees its room.
func (h *History) Drop(number uint64) error {
	at, exists := h.find(number)
	if !exists {
		return nil
	}
	if err := os.RemoveAll(h.path(number, stateSuffix)); err != nil {
		return err
	}
	h.states = slices.Delete(h.states, at, at+1)
	delete(h.single, number)
	return smallfile.SyncDir(h.dir)
}

// Release frees the memory, and forgets the blocks that are not flushed. The History may be used again.
func (h *History) Release() {
	h.discardDraft()
	h.catalog = nil
}
