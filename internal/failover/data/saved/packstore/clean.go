package packstore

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
	// rewriteBytes limits what one Clean copies, because replication waits meanwhile.
	rewriteBytes = 16 << 20
)

// Cleaning says what Clean must keep besides the blobs of the states, and how hard it should try.
type Cleaning struct {
	// The blocks of Lender.Index stay, except for those of the files in Lender.Lent. The caller may name lent files
	// only while nothing is about to change them, because the packs give up their copies of those files.
	Lender
	// Pinned has further indexes whose blocks stay.
	Pinned []*tree.Index
	// Goal is the size to reach. Above it, a pack is rewritten if more than an eighth of it is unused. Otherwise more
	// than half must be.
	Goal int64
	// Unlimited lifts the limit of rewriteBytes, and also frees the blocks that only a lost piece may name.
	Unlimited bool
}

// Cleaned is the result of Clean.
type Cleaned struct {
	// Frees has the bytes that the end of each state frees, once the older ones that are not kept have ended.
	Frees map[uint64]int64
	// Kept is the room that the kept states take.
	Kept int64
	// More means that a further Clean has work to do.
	More bool
}

// liveSet is what Clean knows about the blobs that are in use.
type liveSet struct {
	*catalog
	live map[blobID]bool
	// bytes has the size of the live blobs in each pack, and total has the sum.
	bytes map[uint32]int64
	total int64
	// partial means that a list has lost a piece, so that any blob may still be in use.
	partial bool
}

// mark notes that a blob is in use. It reports false if the blob was marked before.
func (s *liveSet) mark(hash uint64) bool {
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

func (s *liveSet) markIndex(index *tree.Index, except map[string]bool) {
	for p, e := range index.All() {
		if except[p] {
			continue
		}
		for _, hash := range e.Blocks() {
			s.mark(hash)
		}
	}
}

// Clean frees the room of the blobs that nothing uses. Cleaned.Frees is valid even if a pack could not be rewritten.
func (ps *Store) Clean(ctx context.Context, c Cleaning) (result Cleaned, err error) {
	if len(ps.packs) == 0 {
		return result, nil
	}
	if err := ps.loadCatalog(); err != nil {
		return result, err
	}
	// A killed process may have dropped a state only in the page cache. After a power cut that state would be back,
	// without its blobs.
	if err := smallfile.SyncDir(ps.dir); err != nil {
		return result, err
	}
	if err := ps.salvage(); err != nil && !c.Unlimited {
		return result, fmt.Errorf("salvage a damaged pack: %w", err)
	}
	used := &liveSet{catalog: ps.catalog, live: map[blobID]bool{}, bytes: map[uint32]int64{}}
	// The order of marking decides to whom a shared blob is counted: first to the kept states, then to the folders, and
	// then to the newest point that has it. So each point is left with what its end would really free.
	kept := slices.DeleteFunc(ps.List(), func(s State) bool { return !s.Kept })
	if _, err := ps.markStates(ctx, used, kept, Lender{}); err != nil {
		return result, err
	}
	result.Kept = used.total + int64(len(kept))*2*stateBytes
	used.markIndex(c.Index, c.Lent)
	for _, index := range c.Pinned {
		used.markIndex(index, nil)
	}
	if result.Frees, err = ps.markStates(ctx, used, ps.List(), c.Lender); err != nil {
		return result, err
	}
	// Another device may bring the lost piece back, so the blobs that it names must stay.
	if used.partial && !c.Unlimited {
		return Cleaned{Kept: result.Kept}, nil
	}
	defer ps.forgetRemoved()
	var victims []uint32
	victims, result.More = ps.chooseVictims(used, c)
	var done []uint32
	for i, pack := range victims {
		if err := ps.copyLive(ctx, pack, used); err != nil {
			return result, fmt.Errorf("rewrite a pack: %w", err)
		}
		done = append(done, pack)
		// Small packs are collected into one new pack, before any of them is removed.
		if merges := used.bytes[pack] > 0 && used.bytes[pack] < smallPackBytes; merges && ps.draft.out.End < packBytes/2 && i < len(victims)-1 {
			continue
		}
		// The copying may have met damage, whose remains must be saved before the pack goes.
		if err := ps.salvage(); err != nil && !c.Unlimited {
			return result, fmt.Errorf("salvage a damaged pack: %w", err)
		}
		if err := ps.removePacks(done); err != nil {
			return result, err
		}
		done = nil
	}
	return result, nil
}

// markStates marks the blobs of the states, and returns the bytes that each state has added. It reads a piece that
// states share only once. So the states that may not borrow go first, or a state that borrows would leave their blocks
// unmarked. Within each of the two groups, the newest state goes first, so that a shared blob counts for the last state
// that needs it.
func (ps *Store) markStates(ctx context.Context, used *liveSet, states []State, lender Lender) (map[uint64]int64, error) {
	rank := func(s State) int { return slices.Index([]bool{!s.mayBorrow(), true}, true) }
	slices.SortFunc(states, func(a, b State) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Number, a.Number)) })
	frees := map[uint64]int64{}
	r := ps.newReader("")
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

// marker marks the blobs that the packs must keep for one state.
type marker struct {
	borrower
	used    *liveSet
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

// lends reports whether the lender has a block. It reads the lender's copy, because the packs are about to give up
// theirs.
func (m *marker) lends(p string, n int64, hash uint64) bool {
	if e := m.lender.Index.Get(p); m.lender.Lent[p] && e.Hashes.At(n) == hash {
		return m.fromFolders(p, wantedBlock{n, e.Size, hash}, &m.block)
	}
	return slices.ContainsFunc(m.trashed[tree.HashText(p)], func(f trash.File) bool {
		return f.Point >= m.state.Number && m.fromTrash(f, wantedBlock{n, f.Size, hash}, &m.block)
	})
}

// chooseVictims returns the packs to rewrite and remove, the emptiest first. more means that the limit has left some
// out.
func (ps *Store) chooseVictims(used *liveSet, c Cleaning) (victims []uint32, more bool) {
	liveShare := func(pack uint32) float64 { return float64(used.bytes[pack]) / float64(ps.packs[pack]+1) }
	packs := slices.Sorted(maps.Keys(ps.packs))
	slices.SortStableFunc(packs, func(a, b uint32) int { return cmp.Compare(liveShare(a), liveShare(b)) })
	small := len(slices.DeleteFunc(slices.Clone(packs), func(pack uint32) bool { return ps.packs[pack] >= smallPackBytes }))
	damaged := map[uint32]bool{}
	for at := range ps.damaged {
		damaged[at.pack] = true
	}
	size := ps.Usage().Bytes
	var copied int64
	for _, pack := range packs {
		needed := damaged[pack] || (size > c.Goal && liveShare(pack) < 7.0/8)
		worthIt := liveShare(pack) < 0.5 || (small > maxSmallPacks && ps.packs[pack] < smallPackBytes)
		if (needed && c.Unlimited) || ((needed || worthIt) && copied < rewriteBytes) {
			victims = append(victims, pack)
			copied += used.bytes[pack]
			size -= ps.packs[pack] - used.bytes[pack]
		} else if !c.Unlimited && (needed || worthIt) {
			more = true
		}
	}
	return victims, more
}

func (ps *Store) copyLive(ctx context.Context, pack uint32, used *liveSet) error {
	if used.bytes[pack] == 0 {
		return nil
	}
	for _, frame := range used.frames {
		if frame.pack != pack {
			continue
		}
		blobs, err := ps.readBlobs(frame.framePos)
		if err != nil {
			return err
		}
		for _, b := range blobs {
			if newest, _ := used.locate(b.hash); newest != frame || !used.live[idOf(b.hash)] {
				continue
			}
			if err := ps.appendBlob(b); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func (ps *Store) removePacks(packs []uint32) error {
	// The copies of the live blobs must be durable before the old packs go.
	if err := ps.Flush(); err != nil {
		return err
	}
	for _, pack := range packs {
		if err := os.RemoveAll(ps.path(uint64(pack), packSuffix)); err != nil {
			return err
		}
		ps.usage.Bytes -= tree.Blocks(ps.packs[pack]) * tree.BlockSize
		delete(ps.packs, pack)
	}
	return nil
}

// forgetRemoved drops the catalog, so that it is built anew without the blobs of the removed packs.
func (ps *Store) forgetRemoved() {
	maps.DeleteFunc(ps.damaged, func(at framePos, _ bool) bool {
		_, exists := ps.packs[at.pack]
		return !exists
	})
	ps.unsalvaged = slices.DeleteFunc(ps.unsalvaged, func(at framePos) bool { return !ps.damaged[at] })
	// An error costs only copies of blobs, or new blocks whose absence Save notices.
	_ = ps.Flush()
	ps.Release()
}
