package saved

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// maxWants keeps an answer below api.MaxRelayBytes.
	maxWants = 32
	// maxMissing limits the blocks of one attempt: 1 GiB.
	maxMissing = 1 << 18
)

// Wants asks another device for what a saved state lacks. All devices have the same hashes for one Lineage.
type Wants struct {
	Lineage string `json:"lineage"`
	Blocks  []Want `json:"blocks"`
	// Pieces are those of a list, and never come together with Blocks. Releases up to 0.5 ignore them.
	Pieces []uint64 `json:"pieces,omitempty"`
}

// Want is one of those blocks.
type Want struct {
	Path  []byte `json:"path"` // not always UTF-8
	Block int64  `json:"block"`
	Size  int64  `json:"size"` // of the file
	Hash  uint64 `json:"hash"`
}

// Len returns the number of blocks and pieces.
func (w Wants) Len() int { return len(w.Blocks) + len(w.Pieces) }

// Parts splits w into single requests.
func (w Wants) Parts() (parts []Wants) {
	for pieces := range slices.Chunk(w.Pieces, 1) {
		parts = append(parts, Wants{Lineage: w.Lineage, Pieces: pieces})
	}
	for blocks := range slices.Chunk(w.Blocks, maxWants) {
		parts = append(parts, Wants{Lineage: w.Lineage, Blocks: blocks})
	}
	return parts
}

// Purpose says who wants a state to be whole.
type Purpose int

// The purposes.
const (
	Unasked Purpose = iota // a restore point then stays within the share of the points
	Asked
)

// Wanted returns what a state lacks. It fails with ErrFull if that would not fit.
func (k *Keeper) Wanted(ctx context.Context, number uint64, purpose Purpose) (Wants, error) {
	reader, err := k.OpenSnapshot(ctx, number)
	if err != nil {
		return Wants{}, err
	}
	defer reader.Close()
	if reader.Lacks == "" || len(reader.LostPieces) > 0 {
		return Wants{Lineage: reader.Lineage, Pieces: reader.LostPieces}, nil
	}
	limits := k.limits()
	room := min(k.host.Room()/2, limits.Catalog)
	if purpose == Unasked && !reader.Kept {
		room = min(room, limits.Goal-k.PointBytes())
	}
	gap, err := gapOf(ctx, reader.Snapshot, room)
	if err != nil {
		return Wants{}, err
	}
	// Otherwise each further write of the program to these files would need another fetch.
	if k.host.Content().Role == Holder && gap.missing+gap.borrowed <= room {
		if err := reader.PackBorrowed(ctx, reader.Incomplete); err != nil {
			return Wants{}, err
		}
	}
	return gap.wants, nil
}

// gap describes the incomplete files of a state.
type gap struct {
	wants             Wants
	missing, borrowed int64 // bytes
}

// gapOf fails with ErrFull if more than room is missing.
func gapOf(ctx context.Context, s *history.Snapshot, room int64) (gap, error) {
	g := gap{wants: Wants{Lineage: s.Lineage}}
	var block tree.Block
	for _, p := range s.Incomplete {
		e := s.List.Get(p)
		name := []byte(p)
		for n, hash := range e.Blocks() {
			switch {
			case ctx.Err() != nil:
				return g, ctx.Err()
			case hash == tree.Unknown || s.Stored(hash):
			case s.Read(p, n, &block) == nil:
				g.borrowed += tree.BlockSize
			case g.missing >= room:
				return g, ErrFull
			default:
				g.missing += tree.BlockSize
				if g.wants.Len() < maxMissing {
					g.wants.Blocks = append(g.wants.Blocks, Want{Path: name, Block: n, Size: e.Size, Hash: hash})
				}
			}
		}
	}
	return g, nil
}

// Find answers one request of another device, with nil for each block or piece that this one lacks too.
func (k *Keeper) Find(ctx context.Context, w Wants) ([][]byte, error) {
	k.upkeep.used = time.Now()
	if len(w.Pieces) == 1 {
		piece, err := k.history.Piece(w.Lineage, w.Pieces[0])
		return [][]byte{piece}, err
	}
	index, err := w.index()
	if err != nil {
		return nil, err
	}
	lender := history.Lender{Folders: k.config.Folders, Index: k.host.Content().Index, Trash: k.trash}
	if err := k.lendOlder(ctx, &lender); err != nil {
		return nil, err
	}
	found, err := k.history.Resolve(ctx, history.State{Lineage: w.Lineage}, index, lender)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	blocks := make([][]byte, len(w.Blocks))
	for i, want := range w.Blocks {
		block := new(tree.Block)
		if found.Read(string(want.Path), want.Block, block) == nil {
			blocks[i] = block.Within(want.Block, want.Size)
		}
	}
	return blocks, nil
}

// index returns files that have only the wanted blocks.
func (w Wants) index() (*tree.Index, error) {
	if w.Len() > maxWants {
		return nil, tree.ErrMalformed
	}
	edit := tree.Editor{Index: new(tree.Index)}
	defer edit.End()
	for _, want := range w.Blocks {
		within := want.Block >= 0 && want.Block < tree.Blocks(min(want.Size, tree.MaxBytes))
		if tree.CheckPath(string(want.Path)) != nil || !within {
			return nil, tree.ErrMalformed
		}
		e := edit.Open(string(want.Path))
		e.Meta = tree.Meta{Kind: tree.File, Size: max(e.Size, min(want.Size, tree.MaxBytes))}
		e.Hashes.Set(want.Block, want.Hash)
	}
	return edit.Index, nil
}

// Delivery collects the answers of other devices. It takes only what has the wanted hash.
type Delivery struct {
	blocks, pieces []delivered
}

type delivered struct {
	hash uint64
	data []byte
}

// Len returns the number of blocks and pieces.
func (d *Delivery) Len() int { return len(d.blocks) + len(d.pieces) }

// Take adds the answer to one request, and returns what is still wanted.
func (d *Delivery) Take(w Wants, answer [][]byte) Wants {
	if len(answer) != w.Len() {
		return w
	}
	key := tree.KeyOf(w.Lineage)
	rest := Wants{Lineage: w.Lineage}
	for i, hash := range w.Pieces {
		if key.HashBytes(answer[i]) == hash {
			d.pieces = append(d.pieces, delivered{hash, answer[i]})
		} else {
			rest.Pieces = append(rest.Pieces, hash)
		}
	}
	for i, want := range w.Blocks {
		block := new(tree.Block)
		copy(block[:], answer[i])
		if key.Hash(block) == want.Hash {
			d.blocks = append(d.blocks, delivered{want.Hash, block[:]})
		} else {
			rest.Blocks = append(rest.Blocks, want)
		}
	}
	return rest
}

// Supply stores a Delivery.
func (k *Keeper) Supply(d Delivery) error {
	k.upkeep.used = time.Now()
	if k.host.Room() <= 0 {
		return ErrFull
	}
	for _, piece := range d.pieces {
		if err := k.history.AddPiece(piece.hash, piece.data); err != nil {
			return err
		}
	}
	for _, block := range d.blocks {
		if err := k.history.Add(block.hash, (*tree.Block)(block.data)); err != nil {
			return err
		}
	}
	k.reviewSoon()
	return k.history.Flush()
}
