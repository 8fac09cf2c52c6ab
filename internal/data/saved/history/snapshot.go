package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// maxCandidates limits the files that are tried as the new name of a borrowed one.
const maxCandidates = 8

// maxLacksRunes lets the summaries of all states fit into one message.
const maxLacksRunes = 60

// ErrMissingBlock means that neither the packs nor the folders have a block. A new Snapshot may find it under
// another name, or else leaves its file out.
var ErrMissingBlock = errors.New("a block of the saved state is missing")

// Lender has the blocks that are not in the packs.
type Lender struct {
	Folders *tree.Folders // or nil
	Index   *tree.Index   // as they were last seen
	// Lent has the files for which the packs have no room. A state that borrows anyway has no claim to a copy of them.
	Lent map[string]bool
	// Older has the blocks of a state of an earlier format, or is nil.
	Older interface {
		Has(hash uint64) bool
		Get(hash uint64, b *tree.Block) bool
	}
}

// Snapshot reads a saved state. The caller must close it.
type Snapshot struct {
	State
	List, Index *tree.Index
	// Incomplete has the files that lack blocks, in order. They are in List, but not in Index.
	Incomplete []string

	lender  Lender
	packs   *reader
	files   tree.BlockReader
	renamed map[string]string // the present paths of borrowed files
}

// Read opens a state, and updates what List says about its borrowed and lost blocks. It drops a state whose
// list is damaged.
func (h *History) Read(ctx context.Context, number uint64, lender Lender) (*Snapshot, error) {
	at, exists := h.find(number)
	if !exists {
		return nil, ErrNoState
	}
	before := h.states[at]
	index, err := h.newReader(before.Lineage).readList(ctx, before.Root, lender.Index)
	if errors.Is(err, errDamagedList) {
		h.onDamage(filepath.Base(h.path(number, stateSuffix)))
		return nil, cmp.Or(h.Drop(number), fmt.Errorf("%w: %w", ErrNoState, err))
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of a saved state: %w", err)
	}
	s, err := h.Resolve(ctx, before, index, lender)
	if err != nil {
		return nil, err
	}
	if before.StandsAlone() && !s.StandsAlone() && len(h.damaged) == 0 { // a pack is gone
		h.onDamage(filepath.Base(h.path(number, stateSuffix)))
	}
	h.states[at] = s.State
	if s.StandsAlone() != before.StandsAlone() || s.Lacks != before.Lacks {
		_ = h.writeState(s.State) // a full card must not prevent an export
	}
	return s, nil
}

// Resolve is Read for a list from elsewhere. It finds out where each block is.
func (h *History) Resolve(ctx context.Context, state State, index *tree.Index, lender Lender) (*Snapshot, error) {
	if err := h.loadCatalog(); err != nil {
		return nil, err
	}
	_ = h.Flush() // of an import, which notices their absence; only durable blocks may count
	s := &Snapshot{
		State: state, List: index, Index: index.Clone(), lender: lender, renamed: map[string]string{},
		packs: h.newReader(state.Lineage), files: tree.BlockReader{Folders: lender.Folders},
	}
	defer s.files.Close()
	s.Borrowed = 0
	s.Lacks = ""
	astray := map[string]uint64{} // files that are not at their paths, with a block to know each by
	for p, e := range index.All() {
		lent := new(tree.Entry)
		if lender.Lent[p] && !state.StandsAlone() {
			lent = lender.Index.Get(p).Clone()
		}
		unpacked := tree.Zero
		for n, hash := range e.Blocks() {
			if !s.Stored(hash) {
				unpacked = hash
			}
			if hash == unpacked || hash == lent.Hashes.At(n) {
				s.Borrowed += tree.BlockSize
			}
		}
		if unpacked != tree.Zero && !s.lends(ctx, p, e) {
			astray[p] = unpacked
		}
	}
	s.findRenamed(ctx, astray)
	slices.Sort(s.Incomplete)
	for _, p := range s.Incomplete {
		s.Index.Set(p, nil)
	}
	if len(s.Incomplete) > 0 {
		name := []rune(s.Abs(s.Incomplete[0]))
		s.Lacks = string(name[max(0, len(name)-maxLacksRunes):])
	}
	return s, ctx.Err()
}

// Stored reports whether a block needs no folders.
func (s *Snapshot) Stored(hash uint64) bool {
	return s.packs.history.Has(hash) || (s.lender.Older != nil && s.lender.Older.Has(hash))
}

// lends reports whether a file of the folders has all blocks of an entry that are not stored. It reads those for
// which the lender's index cannot vouch.
func (s *Snapshot) lends(ctx context.Context, name string, e *tree.Entry) bool {
	if !s.lender.Folders.Covers(name) {
		return false
	}
	found, _ := s.lender.Folders.Stat(name) // an error is like no file
	known := s.lender.Index.Get(name)
	unchanged := found != nil && known != nil && found.Size == known.Size && found.ModTime == known.ModTime
	var block tree.Block
	for n, hash := range e.Blocks() {
		if (unchanged && known.Hashes.At(n) == hash) || s.Stored(hash) {
			continue
		}
		if ctx.Err() != nil || !s.borrow(name, n, e.Size, hash, &block) {
			return false
		}
	}
	return true
}

func (s *Snapshot) borrow(name string, n, size int64, hash uint64, b *tree.Block) bool {
	return s.files.Read(name, n, size, b) == nil && s.packs.key.Hash(b) == hash
}

// findRenamed looks for files by the sum of their blocks, by one of those, and by size and date. The others are Incomplete.
func (s *Snapshot) findRenamed(ctx context.Context, astray map[string]uint64) {
	if len(astray) == 0 {
		return
	}
	outline := func(e *tree.Entry) uint64 { return uint64(e.Size ^ e.ModTime) } // the same with any key
	candidates := map[uint64][]string{}
	for p, hash := range astray {
		candidates[hash] = nil
		candidates[s.Index.Get(p).Hashes.Sum()] = nil
		candidates[outline(s.Index.Get(p))] = nil
	}
	note := func(mark uint64, name string) {
		if names, wanted := candidates[mark]; wanted && len(names) < maxCandidates && !slices.Contains(names, name) {
			candidates[mark] = append(names, name)
		}
	}
	for name, e := range s.lender.Index.All() {
		note(e.Hashes.Sum(), name)
		note(outline(e), name)
		for _, hash := range e.Blocks() {
			note(hash, name)
		}
	}
	for p, hash := range astray {
		e := s.Index.Get(p)
		names := slices.Concat(candidates[e.Hashes.Sum()], candidates[hash], candidates[outline(e)])
		if i := slices.IndexFunc(names, func(name string) bool { return name != p && s.lends(ctx, name, e) }); i >= 0 {
			s.renamed[p] = names[i]
		} else {
			s.Incomplete = append(s.Incomplete, p)
		}
	}
}

// Read fills b with block n of a file.
func (s *Snapshot) Read(p string, n int64, b *tree.Block) error {
	e := s.List.Get(p)
	return s.Find(p, n, e.Size, e.Hashes.At(n), b)
}

// Find fills b with the block that has a hash, and that was block n of a file of this size.
func (s *Snapshot) Find(p string, n, size int64, hash uint64, b *tree.Block) error {
	data, err := s.packs.get(hash)
	if err != nil {
		return err
	}
	clear(b[copy(b[:], data):])
	if s.packs.key.Hash(b) == hash || (s.lender.Older != nil && s.lender.Older.Get(hash, b)) {
		return nil
	}
	if s.borrow(cmp.Or(s.renamed[p], p), n, size, hash, b) {
		return nil
	}
	return fmt.Errorf("%s: %w", s.Abs(p), ErrMissingBlock)
}

// Abs returns a path of the state as people know it.
func (s State) Abs(p string) string {
	root, within, _ := strings.Cut(p, "/")
	if i, err := strconv.Atoi(root); err == nil && i >= 0 && i < len(s.Folders) {
		return path.Join(s.Folders[i], within)
	}
	return p
}

// Close closes the files.
func (s *Snapshot) Close() { s.files.Close() }
