package packstore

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

// maxLacksRunes limits the name in Summary.Lacks, so that the summaries of all states fit into one message.
const maxLacksRunes = 60

// UnnamedFiles stands for the files whose piece of the list is lost.
const UnnamedFiles = "some files, whose names are lost too"

// ErrMissingBlock means that no pack and no lender has a block. A new Snapshot may find the block under another name,
// or else leaves its file out.
var ErrMissingBlock = errors.New("a block of the saved state is missing")

// Snapshot reads a saved state. The caller must close it.
type Snapshot struct {
	State
	// AllFiles has all files of the state, and Index only those that have all their blocks.
	AllFiles, CompleteFiles *tree.Index
	// Incomplete has the sorted paths of the files that lack blocks. They are in AllFiles, but not in CompleteFiles.
	Incomplete []string
	// LostPieces has the hashes of the pieces that AllFiles lacks.
	LostPieces []uint64
	// NewlyIncomplete means that the state was not known to lack anything before this read.
	NewlyIncomplete bool

	borrower
	packs *reader
	// loans has the borrowed files that are not at their own paths.
	loans map[string]*loan
}

// Read opens a state, and mends what this device can. It also updates what the state's summary says about borrowed and
// lost blocks.
func (ps *Store) Read(ctx context.Context, number uint64, lender Lender) (*Snapshot, error) {
	at, exists := ps.find(number)
	if !exists {
		return nil, ErrNoState
	}
	before := ps.states[at]
	s, err := ps.readMended(ctx, before, lender)
	if err != nil {
		return nil, err
	}
	s.NewlyIncomplete = before.Lacks == "" && s.Lacks != ""
	lostBlobs := before.StandsAlone() && !s.StandsAlone()
	// Blobs are missing although no damaged frame is known, so a whole pack is gone.
	if lostBlobs && len(ps.damaged) == 0 {
		ps.report(number, stateSuffix)
	}
	ps.states[at] = s.State
	changed := s.StandsAlone() != before.StandsAlone() || s.Lacks != before.Lacks
	if changed || ps.oneCopy[number] {
		// The error is ignored, because a full card must not prevent an export.
		_ = ps.writeState(s.State)
	}
	return s, nil
}

func (ps *Store) read(ctx context.Context, state State, lender Lender) (*Snapshot, error) {
	list, err := ps.newReader(state.Lineage).readList(ctx, state.Root, lender.Index)
	if err != nil {
		return nil, fmt.Errorf("read the list of a saved state: %w", err)
	}
	s, err := ps.Resolve(ctx, state, list.Index, lender)
	if err != nil {
		return nil, err
	}
	s.LostPieces = list.lost
	if len(list.lost) > 0 {
		s.Lacks = UnnamedFiles
	}
	return s, nil
}

// Resolve finds out where each block of an index is. It is like Read for a list that is not in the packs.
func (ps *Store) Resolve(ctx context.Context, state State, index *tree.Index, lender Lender) (*Snapshot, error) {
	if err := ps.loadCatalog(); err != nil {
		return nil, err
	}
	// Only durable blocks may count. Unflushed blocks belong to an import, which notices if they are lost.
	_ = ps.Flush()
	s := &Snapshot{
		State: state, AllFiles: index, CompleteFiles: index.Clone(), loans: map[string]*loan{},
		packs: ps.newReader(state.Lineage), borrower: newBorrower(lender, state.Lineage),
	}
	defer s.Close()
	s.Borrowed = 0
	s.Lacks = ""
	var unlocated []string
	for p, e := range index.All() {
		lent := new(tree.Entry)
		if lender.Lent[p] && state.mayBorrow() {
			lent = lender.Index.Get(p).Clone()
		}
		var borrows bool
		for n, hash := range e.Blocks() {
			stored := s.Stored(hash)
			borrows = borrows || !stored
			// A block of a lent file counts as borrowed even while the packs have it, because the next Clean may free
			// it.
			if !stored || hash == lent.Hashes.At(n) {
				s.Borrowed += tree.BlockSize
			}
		}
		if borrows && !s.folderLends(ctx, p, p) {
			unlocated = append(unlocated, p)
		}
	}
	s.Incomplete = s.findLoans(ctx, unlocated)
	slices.Sort(s.Incomplete)
	for _, p := range s.Incomplete {
		s.CompleteFiles.Set(p, nil)
	}
	if len(s.Incomplete) > 0 {
		name := []rune(s.Abs(s.Incomplete[0]))
		s.Lacks = string(name[max(0, len(name)-maxLacksRunes):])
	}
	return s, ctx.Err()
}

// Stored reports whether a block needs no lender.
func (s *Snapshot) Stored(hash uint64) bool {
	return s.packs.store.Has(hash) || (s.lender.Outside != nil && s.lender.Outside.Has(hash))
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
	e := s.AllFiles.Get(p)
	want := wantedBlock{n, e.Size, e.Hashes.At(n)}
	data, err := s.packs.get(want.hash)
	if err != nil {
		return err
	}
	clear(b[copy(b[:], data):])
	if s.key.Hash(b) == want.hash || (s.lender.Outside != nil && s.lender.Outside.Get(want.hash, b)) {
		return nil
	}
	if s.borrow(p, want, b) {
		return nil
	}
	// The file had seemed complete, so a lender's hashes were wrong.
	if s.CompleteFiles.Get(p) != nil {
		s.packs.store.mustRead[p] = true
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
