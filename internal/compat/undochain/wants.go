package undochain

import (
	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// maxWants keeps an answer below api.MaxRelayBytes.
const maxWants = 32

// Wants is the request of a device of format 2 for the blocks that its Anchor lacks.
type Wants struct {
	Lineage string `json:"lineage"`
	Blocks  []struct {
		Path  []byte `json:"path"` // not always UTF-8
		Block int64  `json:"block"`
		Size  int64  `json:"size"` // of the file
		Hash  uint64 `json:"hash"`
	} `json:"blocks"`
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
