package history

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// maxLacksRunes lets the summaries of all states fit into one message.
const maxLacksRunes = 60

// UnnamedFiles stands for the files whose piece of the list is lost.
const UnnamedFiles = "some files, whose names are lost too"

// ErrMissingBlock means that no pack and no lender has a block. A new Snapshot may find it under
// another name, or else leaves its file out.
var ErrMissingBlock = errors.New("a block of the saved state is missing")

// Snapshot reads a saved state. The caller must close it.
type Snapshot struct {
	State
	List, Index *tree.Index
	// Incomplete has the files that lack blocks, in order. They are in List, but not in Index.
	Incomplete []string
	// LostPieces has the hashes of the pieces that List lacks.
	LostPieces []uint64
	// Worse is true if the state had lacked nothing until this read.
	Worse bool

	borrower
	packs *reader
	loans map[string]*loan // of the borrowed files that are not at their paths
}

// Read opens a state, mends what this device can, and updates what List says about its borrowed and lost blocks.
func (h *History) Read(ctx context.Context, number uint64, lender Lender) (*Snapshot, error) {
	at, exists := h.find(number)
	if !exists {
		return nil, ErrNoState
	}
	before := h.states[at]
	s, err := h.readMended(ctx, before, lender)
	if err != nil {
		return nil, err
	}
	s.Worse = before.Lacks == "" && s.Lacks != ""
	lostBlobs := before.StandsAlone() && !s.StandsAlone()
	if lostBlobs && len(h.damaged) == 0 { // a pack is gone
		h.report(number, stateSuffix)
	}
	h.states[at] = s.State
	changed := s.StandsAlone() != before.StandsAlone() || s.Lacks != before.Lacks
	if changed || h.single[number] {
		_ = h.writeState(s.State) // a full card must not prevent an export
	}
	return s, nil
}

func (h *History) read(ctx context.Context, state State, lender Lender) (*Snapshot, error) {
	list, err := h.newReader(state.Lineage).readList(ctx, state.Root, lender.Index)
	if err != nil {
		return nil, fmt.Errorf("read the list of a saved state: %w", err)
	}
	s, err := h.Resolve(ctx, state, list.Index, lender)
	if err != nil {
		return nil, err
	}
	s.LostPieces = list.lost
	if len(list.lost) > 0 {
		s.Lacks = UnnamedFiles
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
		State: state, List: index, Index: index.Clone(), loans: map[string]*loan{},
		packs: h.newReader(state.Lineage), borrower: newBorrower(lender, state.Lineage),
	}
	defer s.Close()
	s.Borrowed = 0
	s.Lacks = ""
	var astray []string
	for p, e := range index.All() {
		lent := new(tree.Entry)
		if lender.Lent[p] && state.mayBorrow() {
			lent = lender.Index.Get(p).Clone()
		}
		var borrows bool
		for n, hash := range e.Blocks() {
			stored := s.Stored(hash)
			borrows = borrows || !stored
			if !stored || hash == lent.Hashes.At(n) {
				s.Borrowed += tree.BlockSize
			}
		}
		if borrows && !s.folderLends(ctx, p, p) {
			astray = append(astray, p)
		}
	}
	s.Incomplete = s.findLoans(ctx, astray)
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

// Stored reports whether a block needs no lender.
func (s *Snapshot) Stored(hash uint64) bool {
	return s.packs.history.Has(hash) || (s.lender.Older != nil && s.lender.Older.Has(hash))
}

// Lacking returns up to limit of the files that the state has lost, as people know them.
func (s *Snapshot) Lacking(limit int) (names []string) {
	if len(s.LostPieces) > 0 {
		names = append(names, UnnamedFiles)
	}
	for _, p := range s.Incomplete[:min(len(s.Incomplete), limit-len(names))] {
		names = append(names, s.Abs(p))
	}
	return names
}

// Read fills b with block n of a file.
func (s *Snapshot) Read(p string, n int64, b *tree.Block) error {
	e := s.List.Get(p)
	want := need{n, e.Size, e.Hashes.At(n)}
	data, err := s.packs.get(want.hash)
	if err != nil {
		return err
	}
	clear(b[copy(b[:], data):])
	if s.key.Hash(b) == want.hash || (s.lender.Older != nil && s.lender.Older.Get(want.hash, b)) {
		return nil
	}
	if s.borrow(p, want, b) {
		return nil
	}
	if s.Index.Get(p) != nil {
		s.packs.history.doubted[p] = true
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
