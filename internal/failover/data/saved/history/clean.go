package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// Packs below smallPackBytes are merged when there are more than maxSmallPacks.
	smallPackBytes = packBytes / 16
	maxSmallPacks  = 256
	// rewriteBytes limits what one Clean copies, because the stream waits meanwhile.
	rewriteBytes = 16 << 20
)

// Cleaning says what Clean must keep besides the states.
type Cleaning struct {
	// Lender.Index stays, except for the lent files. Those may only be named while nothing is about to change them.
	Lender
	Pinned []*tree.Index
	// Goal is the size to reach, for which packs are rewritten from an eighth of dead blobs on. Others need half.
	Goal   int64
	Urgent bool // lifts the limit of rewriteBytes, and gives up the blocks of lost pieces
}

// Cleaned is the result of Clean.
type Cleaned struct {
	// Frees has the bytes that the end of each state frees, once the older ones that are not kept have ended.
	Frees map[uint64]int64
	Kept  int64 // bytes of the kept states
	More  bool  // another Clean has work
}

// survey is what Clean knows about the blobs that are in use.
type survey struct {
	*catalog
	live  map[blobID]bool
	bytes map[uint32]int64 // of those, by pack
	total int64
	// partial is true if a list has lost a piece, so that any blob may still be in use.
	partial bool
}

// mark reports false for a blob that was marked before.
func (s *survey) mark(hash uint64) bool {
	if s.live[idOf(hash)] {
		return false
	}
	if frame, packed := s.locate(hash); packed {
		s.live[idOf(hash)] = true
		s.bytes[frame.pack] += int64(frame.share)
		s.total += int64(frame.share)
	}
	return true
}

func (s *survey) markIndex(index *tree.Index, except map[string]bool) {
	for p, e := range index.All() {
		if except[p] {
			continue
		}
		for _, hash := range e.Blocks() {
			s.mark(hash)
		}
	}
}

// Clean frees the room of the blobs that nothing uses. Frees is valid also if a pack could not be rewritten.
func (h *History) Clean(ctx context.Context, c Cleaning) (result Cleaned, err error) {
	if len(h.packs) == 0 {
		return result, nil
	}
	if err := h.loadCatalog(); err != nil {
		return result, err
	}
	if err := smallfile.SyncDir(h.dir); err != nil { // a killed process may have left a drop in the page cache
		return result, err
	}
	if err := h.salvage(); err != nil && !c.Urgent {
		return result, fmt.Errorf("salvage a damaged pack: %w", err)
	}
	used := &survey{catalog: h.catalog, live: map[blobID]bool{}, bytes: map[uint32]int64{}}
	kept := slices.DeleteFunc(h.List(), func(s State) bool { return !s.Kept })
	if _, err := h.markStates(ctx, used, kept, Lender{}); err != nil {
		return result, err
	}
	result.Kept = used.total + int64(len(kept))*2*stateBytes
	used.markIndex(c.Index, c.Lent)
	for _, index := range c.Pinned {
		used.markIndex(index, nil)
	}
	if result.Frees, err = h.markStates(ctx, used, h.List(), c.Lender); err != nil {
		return result, err
	}
	if used.partial && !c.Urgent { // another device may bring that piece back
		return Cleaned{Kept: result.Kept}, nil
	}
	defer h.forgetRemoved()
	var victims []uint32
	victims, result.More = h.chooseVictims(used, c)
	var done []uint32
	for i, pack := range victims {
		if err := h.copyLive(ctx, pack, used); err != nil {
			return result, fmt.Errorf("rewrite a pack: %w", err)
		}
		done = append(done, pack)
		if merges := used.bytes[pack] > 0 && used.bytes[pack] < smallPackBytes; merges && h.draft.out.End < packBytes/2 && i < len(victims)-1 {
			continue
		}
		if err := h.salvage(); err != nil && !c.Urgent { // the copy may have met damage
			return result, fmt.Errorf("salvage a damaged pack: %w", err)
		}
		if err := h.removePacks(done); err != nil {
			return result, err
		}
		done = nil
	}
	return result, nil
}

// markStates reads each piece once. The states that claim all their blocks go first.
func (h *History) markStates(ctx context.Context, used *survey, states []State, lender Lender) (map[uint64]int64, error) {
	rank := func(s State) int { return slices.Index([]bool{!s.mayBorrow(), true}, true) }
	slices.SortFunc(states, func(a, b State) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Number, a.Number)) })
	frees := map[uint64]int64{}
	r := h.newReader("")
	m := marker{used: used, borrower: newBorrower(lender, ""), trashed: lender.Trash.ByPath()}
	defer m.Close()
	for _, m.state = range states {
		before := used.total
		r.key = tree.KeyOf(m.state.Lineage)
		m.key = r.key
		if err := r.walk(ctx, m.state.Root, visitor{enter: used.mark, piece: m.piece, entry: func(tree.Op) {}, run: m.run}); err != nil {
			return nil, fmt.Errorf("read the list of state %d: %w", m.state.Number, err)
		}
		frees[m.state.Number] = used.total - before + stateBytes
	}
	return frees, nil
}

// marker marks the blobs to which one state has a claim.
type marker struct {
	borrower
	used    *survey
	trashed map[uint64][]trash.File
	state   State
	block   tree.Block
}

func (m *marker) piece(hash uint64, data []byte) {
	m.used.mark(twinOf(hash))
	m.used.partial = m.used.partial || (data == nil && m.state.Reason != Unreadable)
}

func (m *marker) run(p string, first int64, hashes []uint64) {
	for i, hash := range hashes {
		if _, packed := m.used.locate(hash); !packed || m.used.live[idOf(hash)] {
			continue
		}
		if !m.state.mayBorrow() || !m.lends(p, first+int64(i), hash) {
			m.used.mark(hash)
		}
	}
}

// lends reads the lender's copy of a block, since the packs are about to give up theirs.
func (m *marker) lends(p string, n int64, hash uint64) bool {
	if e := m.lender.Index.Get(p); m.lender.Lent[p] && e.Hashes.At(n) == hash {
		return m.fromFolders(p, need{n, e.Size, hash}, &m.block)
	}
	return slices.ContainsFunc(m.trashed[tree.HashText(p)], func(f trash.File) bool {
		return f.Point >= m.state.Number && m.fromTrash(f, need{n, f.Size, hash}, &m.block)
	})
}

// chooseVictims returns the packs to remove, the emptiest first.
func (h *History) chooseVictims(used *survey, c Cleaning) (victims []uint32, more bool) {
	liveShare := func(pack uint32) float64 { return float64(used.bytes[pack]) / float64(h.packs[pack]+1) }
	packs := slices.Sorted(maps.Keys(h.packs))
	slices.SortStableFunc(packs, func(a, b uint32) int { return cmp.Compare(liveShare(a), liveShare(b)) })
	small := len(slices.DeleteFunc(slices.Clone(packs), func(pack uint32) bool { return h.packs[pack] >= smallPackBytes }))
	damaged := map[uint32]bool{}
	for at := range h.damaged {
		damaged[at.pack] = true
	}
	size := h.Usage().Bytes
	var copied int64
	for _, pack := range packs {
		needed := damaged[pack] || (size > c.Goal && liveShare(pack) < 7.0/8)
		worthIt := liveShare(pack) < 0.5 || (small > maxSmallPacks && h.packs[pack] < smallPackBytes)
		if (needed && c.Urgent) || ((needed || worthIt) && copied < rewriteBytes) {
			victims = append(victims, pack)
			copied += used.bytes[pack]
			size -= h.packs[pack] - used.bytes[pack]
		} else if !c.Urgent && (needed || worthIt) {
			more = true
		}
	}
	return victims, more
}

func (h *History) copyLive(ctx context.Context, pack uint32, used *survey) error {
	if used.bytes[pack] == 0 {
		return nil
	}
	for _, frame := range used.frames {
		if frame.pack != pack {
			continue
		}
		blobs, err := h.readBlobs(frame.place)
		if err != nil {
			return err
		}
		for _, b := range blobs {
			if newest, _ := used.locate(b.hash); newest != frame || !used.live[idOf(b.hash)] {
				continue
			}
			if err := h.appendBlob(b); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func (h *History) removePacks(packs []uint32) error {
	if err := h.Flush(); err != nil {
		return err
	}
	for _, pack := range packs {
		if err := os.RemoveAll(h.path(uint64(pack), packSuffix)); err != nil {
			return err
		}
		h.usage.Bytes -= tree.Blocks(h.packs[pack]) * tree.BlockSize
		delete(h.packs, pack)
	}
	return nil
}

// forgetRemoved has the catalog made anew, without the blobs of the removed packs.
func (h *History) forgetRemoved() {
	maps.DeleteFunc(h.damaged, func(at place, _ bool) bool {
		_, exists := h.packs[at.pack]
		return !exists
	})
	h.unsalvaged = slices.DeleteFunc(h.unsalvaged, func(at place) bool { return !h.damaged[at] })
	_ = h.Flush() // it only has copies, or blocks whose absence Save notices
	h.Release()
}
