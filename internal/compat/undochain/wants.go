package undochain

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

const (
	// maxWants keeps an answer below api.MaxRelayBytes.
	maxWants = 32
	// maxMissing limits the blocks of one attempt: 1 GiB.
	maxMissing = 1 << 18
)

// Wants asks another device for the blocks that the program has overwritten since the Anchor.
type Wants struct {
	Lineage string `json:"lineage"`
	Blocks  []Want `json:"blocks"`
}

// Want is one of those blocks.
type Want struct {
	Path  []byte `json:"path"` // not always UTF-8
	Block int64  `json:"block"`
	Size  int64  `json:"size"` // of the file
	Hash  uint64 `json:"hash"`
}

// WantsOf returns the blocks that a state lacks.
func WantsOf(ctx context.Context, s *history.Snapshot) (Wants, error) {
	w := Wants{Lineage: s.Lineage}
	var block tree.Block
	for _, p := range s.Incomplete {
		e := s.List.Get(p)
		name := []byte(p)
		for n, hash := range e.Blocks() {
			if ctx.Err() != nil || len(w.Blocks) == maxMissing {
				return w, ctx.Err()
			}
			if hash != tree.Unknown && !s.Stored(hash) && s.Read(p, n, &block) != nil {
				w.Blocks = append(w.Blocks, Want{Path: name, Block: n, Size: e.Size, Hash: hash})
			}
		}
	}
	return w, nil
}

// Fetch asks one device in parts, and has the blocks stored that it gets. The others remain in w.
func (w *Wants) Fetch(ask func(Wants) ([][]byte, error), store func(blocks [][]byte) error) error {
	var missing []Want
	for part := range slices.Chunk(w.Blocks, maxWants) {
		blocks, err := ask(Wants{Lineage: w.Lineage, Blocks: part})
		if err != nil {
			return err
		}
		if len(blocks) != len(part) {
			return tree.ErrMalformed
		}
		if err := store(blocks); err != nil {
			return err
		}
		for i, want := range part {
			if blocks[i] == nil {
				missing = append(missing, want)
			}
		}
	}
	w.Blocks = missing
	return nil
}

// Answer returns the blocks, with nil for each that is not found. The Snapshot has the key of the Lineage.
func (w Wants) Answer(from *history.Snapshot) ([][]byte, error) {
	if len(w.Blocks) > maxWants {
		return nil, tree.ErrMalformed
	}
	blocks := make([][]byte, len(w.Blocks))
	for i, want := range w.Blocks {
		if tree.CheckPath(string(want.Path)) != nil || want.Block < 0 || want.Block >= tree.Blocks(min(want.Size, tree.MaxBytes)) {
			return nil, tree.ErrMalformed
		}
		block := new(tree.Block)
		if from.Find(string(want.Path), want.Block, want.Size, want.Hash, block) == nil {
			blocks[i] = block.Within(want.Block, want.Size)
		}
	}
	return blocks, nil
}
