package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

const (
	// maxWants limits the blocks that the anchor asks for at a time: 1 GiB.
	maxWants = 1 << 18
	// clockSlack allows for the difference between the clocks of two devices.
	clockSlack = time.Hour
	// findFor is the time for which the places of the blocks in the points are remembered.
	findFor = time.Minute
	// maxNameRunes limits the name of a file in a header.
	maxNameRunes = 60
)

// Want is a block that the anchor lacks.
type Want struct {
	Path  []byte `json:"path"` // not always UTF-8
	Block int64  `json:"block"`
	Size  int64  `json:"size"` // of the file
	Hash  uint64 `json:"hash"`
}

// Wants asks another device for blocks.
type Wants struct {
	Lineage string    `json:"lineage"`
	Since   time.Time `json:"since"` // when they were still in the folders
	Blocks  []Want    `json:"blocks"`
}

// Assess marks the points that need the blocks which Wanted returns.
func (s *Store) Assess(ctx context.Context, present *tree.Index) error {
	wants, err := s.Wanted(ctx, present)
	if err != nil || s.state.Anchor == nil {
		return err
	}
	a := s.anchor
	mark := s.state.Anchor
	before := len(a.lacking)
	// The search for the gap may read the whole chain. More missing blocks cannot widen one that covers it all.
	coversAll := mark.Gap.File != "" && (len(s.chain) == 0 || mark.Gap.From <= s.chain[0].number)
	known := before > 0 && (len(wants.Blocks) == before || (coversAll && len(wants.Blocks) > before))
	if !known {
		found, err := s.gapOf(ctx, wants.Blocks)
		if err != nil {
			return err
		}
		mark.Gap = found
	}
	a.lacking = wants.Blocks
	return nil
}

// Wanted compares the anchor with the present state of the folders, which has the key of AnchorID. It returns
// the blocks that are neither there nor in the pool.
func (s *Store) Wanted(ctx context.Context, present *tree.Index) (Wants, error) {
	mark := s.state.Anchor
	if mark == nil {
		return Wants{}, nil
	}
	a, err := s.loadAnchor(ctx)
	if errors.Is(err, ErrNoPoint) {
		return Wants{}, nil
	}
	if err != nil {
		return Wants{}, err
	}
	var missing []Want
	var differing []string
	for _, p := range a.Changed(present) {
		if e := a.Get(p); e.Equal(present.Get(p)) {
			a.Share(p, present)
		} else if e != nil {
			differing = append(differing, p)
		}
	}
	slices.Sort(differing)
	a.renamed = findRenamed(a.Index, present, differing)
	reader := blockReader{folders: s.folders}
	defer reader.close()
	var block tree.Block
	for _, p := range differing {
		e := a.Get(p)
		name := []byte(p)
		renamed := present.Get(a.renamed[p]).Clone()
		for n := range e.Hashes.Differing(&present.Get(p).Clone().Hashes, tree.Blocks(e.Size)) {
			hash := e.Hashes.At(n)
			// A file that was only appended to still has the beginning of its last block.
			last := n == e.Size/tree.BlockSize
			if a.pool.has(hash) || renamed.Hashes.At(n) == hash || (last && reader.read(a.pool.key, p, n, e.Size, hash, &block)) || len(missing) == maxWants {
				continue
			}
			missing = append(missing, Want{Path: name, Block: n, Size: e.Size, Hash: hash})
		}
	}
	return Wants{Lineage: s.AnchorID(), Since: mark.Made, Blocks: missing}, nil
}

// gapOf finds the oldest point that needs a missing block. An older one has its own content for that place.
func (s *Store) gapOf(ctx context.Context, missing []Want) (gap, error) {
	if len(missing) == 0 {
		return gap{}, nil
	}
	open := map[string]map[int64]bool{}
	for _, want := range missing {
		if open[string(want.Path)] == nil {
			open[string(want.Path)] = map[int64]bool{}
		}
		open[string(want.Path)][want.Block] = true
	}
	name := []rune(s.folders.Abs(string(missing[0].Path)))
	g := gap{File: string(name[max(0, len(name)-maxNameRunes):]), From: s.state.Anchor.Number}
	for _, p := range slices.Backward(s.chain) {
		_, err := newLibrary(tree.Key{}).add(ctx, opFile{s.pathOf(p), p.number}, 0, func(op tree.Op, hash uint64) {
			blocks := open[op.Path]
			if op.Verb == tree.Move {
				blocks = open[op.From]
				open[op.Path] = blocks
				delete(open, op.From)
			} else if op.Verb != tree.Write {
				for n := range blocks {
					if n >= tree.Blocks(op.Meta.Size) {
						delete(blocks, n)
					}
				}
			} else if hash != tree.Unknown {
				delete(blocks, op.Offset/tree.BlockSize)
			}
			if len(blocks) == 0 {
				delete(open, op.Path)
			}
		})
		if err != nil || (len(open) == 0 && len(missing) < maxWants) {
			return g, err
		}
		g.From = p.number
	}
	return g, nil
}

// Supply adds the blocks that another device has found to the pool. It ignores those with a wrong hash.
func (s *Store) Supply(ctx context.Context, wants Wants, blocks [][]byte) error {
	a := s.anchor
	if a == nil || s.AnchorID() != wants.Lineage || len(blocks) != len(wants.Blocks) {
		return nil
	}
	var ops []tree.Op
	for i, want := range wants.Blocks {
		var block tree.Block
		copy(block[:], blocks[i])
		if e := a.Get(string(want.Path)); e != nil && e.Size == want.Size && a.pool.key.Hash(&block) == want.Hash {
			ops = append(ops, writeOf(string(want.Path), e.Meta, want.Block, &block))
		}
	}
	if len(ops) == 0 {
		return nil
	}
	return s.addToPool(ctx, a, int64(len(ops))*tree.BlockSize, func(emit func(tree.Op) error) error {
		for _, op := range ops {
			if err := emit(op); err != nil {
				return err
			}
		}
		return nil
	})
}

// finder remembers the places of the blocks in the newest points.
type finder struct {
	*library
	read map[opFile]bool
	used time.Time
}

// Find looks for blocks in the folders, in the pool, and in the points since they were overwritten. A block
// that it does not find is nil.
func (s *Store) Find(ctx context.Context, wants Wants) ([][]byte, error) {
	key := tree.KeyOf(wants.Lineage)
	if s.found == nil || s.found.key != key {
		s.found = &finder{library: newLibrary(key), read: map[opFile]bool{}}
	}
	s.found.used = time.Now()
	var unread []opFile
	if s.state.Anchor != nil {
		unread = append(unread, s.poolFile()) // it may have grown
	}
	for _, p := range slices.Backward(slices.Concat(s.kept, s.chain)) {
		if f := (opFile{s.pathOf(p), p.number}); !s.found.read[f] && !p.Made.Before(wants.Since.Add(-clockSlack)) {
			unread = append(unread, f)
		}
	}
	reader := blockReader{folders: s.folders}
	defer reader.close()
	blocks := make([][]byte, len(wants.Blocks))
	for i, want := range wants.Blocks {
		if tree.CheckPath(string(want.Path)) != nil || want.Block < 0 || want.Block >= tree.Blocks(min(want.Size, tree.MaxBytes)) {
			return nil, tree.ErrMalformed
		}
		block := new(tree.Block)
		look := func() bool {
			return s.found.get(want.Hash, block) || reader.readRenamed(s.found.library, string(want.Path), want.Block, want.Size, want.Hash, block)
		}
		found := look()
		for ; !found && len(unread) > 0; unread = unread[1:] {
			if _, err := s.found.add(ctx, unread[0], 0, func(tree.Op, uint64) {}); err != nil {
				return nil, err
			}
			s.found.read[unread[0]] = true
			found = look()
		}
		if found {
			blocks[i] = block.Within(want.Block, want.Size)
		}
	}
	return blocks, nil
}
