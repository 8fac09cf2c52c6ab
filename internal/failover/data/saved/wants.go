package saved

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// maxWants keeps an answer below api.MaxRelayBytes.
	maxWants = 32
	// maxMissing limits the blocks that one attempt fetches to 1 GiB.
	maxMissing = 1 << 18
)

// Wants asks another device for what a saved state lacks. All devices have the same hashes within one Lineage.
type Wants struct {
	Lineage string `json:"lineage"`
	Blocks  []Want `json:"blocks"`
	// Pieces has the hashes of lost pieces of a list. A request never has both pieces and blocks.
	Pieces []uint64 `json:"pieces,omitempty"`
}

// Want names one block that a state lacks.
type Want struct {
	// Path is not always UTF-8.
	Path  []byte `json:"path"`
	Block int64  `json:"block"`
	// Size is the size of the file.
	Size int64  `json:"size"`
	Hash uint64 `json:"hash"`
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

const (
	// Unasked is a repair in the background. A restore point is then repaired only within the share of the points.
	Unasked Purpose = iota
	// Asked is a repair for a person's command.
	Asked
)

// Wanted returns what a state lacks. It fails with ErrFull if that would not fit.
func (st *States) Wanted(ctx context.Context, number uint64, purpose Purpose) (Wants, error) {
	reader, err := st.OpenSnapshot(ctx, number)
	if err != nil {
		return Wants{}, err
	}
	defer reader.Close()
	// Lost pieces come first, because only the whole list tells which blocks are missing.
	if reader.Lacks == "" || len(reader.LostPieces) > 0 {
		return Wants{Lineage: reader.Lineage, Pieces: reader.LostPieces}, nil
	}
	limits := st.limits()
	room := min(st.host.Room()/2, limits.Catalog)
	if purpose == Unasked && !reader.Kept {
		room = min(room, limits.Goal-st.PointBytes())
	}
	gap, err := gapOf(ctx, reader.Snapshot, room)
	if err != nil {
		return Wants{}, err
	}
	// The borrowed blocks of the incomplete files are packed too. Otherwise each further write of the program to those
	// files would need another fetch.
	if st.host.Content().Role == Holder && gap.missing+gap.borrowed <= room {
		if err := reader.PackBorrowed(ctx, reader.Incomplete); err != nil {
			return Wants{}, err
		}
	}
	return gap.wants, nil
}

// gap describes the incomplete files of a state.
type gap struct {
	wants Wants
	// missing and borrowed are in bytes.
	missing, borrowed int64
}

// gapOf fails with ErrFull if more than room is missing.
func gapOf(ctx context.Context, s *packstore.Snapshot, room int64) (gap, error) {
	g := gap{wants: Wants{Lineage: s.Lineage}}
	var block tree.Block
	for _, p := range s.Incomplete {
		e := s.AllFiles.Get(p)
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

// Find answers one request of another device. The answer has nil for each block or piece that this device lacks too.
func (st *States) Find(ctx context.Context, w Wants) ([][]byte, error) {
	st.upkeep.used = time.Now()
	if len(w.Pieces) == 1 {
		piece, err := st.packs.Piece(w.Lineage, w.Pieces[0])
		return [][]byte{piece}, err
	}
	index, err := w.index()
	if err != nil {
		return nil, err
	}
	lender := packstore.Lender{Folders: st.config.Folders, Index: st.host.Content().Index, Trash: st.trash}
	found, err := st.packs.Resolve(ctx, packstore.State{Lineage: w.Lineage}, index, lender)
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

// index returns an index whose files have only the wanted blocks. It checks the request, which comes from the network.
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
func (st *States) Supply(d Delivery) error {
	st.upkeep.used = time.Now()
	if st.host.Room() <= 0 {
		return ErrFull
	}
	for _, piece := range d.pieces {
		if err := st.packs.AddPiece(piece.hash, piece.data); err != nil {
			return err
		}
	}
	for _, block := range d.blocks {
		if err := st.packs.Add(block.hash, (*tree.Block)(block.data)); err != nil {
			return err
		}
	}
	st.reviewSoon()
	return st.packs.Flush()
}
