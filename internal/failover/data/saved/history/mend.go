package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Audit reads about one full pack, from a number on, to find damage before a person relies on it. It returns the
// number to go on with, and the bytes that it has read.
func (h *History) Audit(from uint32) (next uint32, read int64, err error) {
	for _, pack := range slices.Sorted(maps.Keys(h.packs)) {
		if pack < from || read >= packBytes {
			continue
		}
		from = pack + 1
		read += h.packs[pack]
		rows, err := h.readTable(pack)
		if err != nil {
			return from, read, err
		}
		for _, r := range rows {
			if _, err := h.readFrame(place{pack, r.at}); err != nil {
				return from, read, err
			}
		}
	}
	return from, read, nil
}

// readMended is read, after this device has done what it can about damage. It ignores the errors of its writes, since a
// full card must not prevent an export.
func (h *History) readMended(ctx context.Context, state State, lender Lender) (*Snapshot, error) {
	s, err := h.read(ctx, state, lender)
	if err != nil {
		return nil, err
	}
	if s.StandsAlone() {
		return s, nil
	}
	before := h.lastPack
	_ = h.salvage()
	if !state.mayBorrow() {
		_ = s.PackBorrowed(ctx, s.List.SortedPaths())
		s.Close()
	}
	if h.lastPack == before {
		return s, nil
	}
	return h.read(ctx, state, lender)
}

// PackBorrowed adds the blocks of some files that only a lender has.
func (s *Snapshot) PackBorrowed(ctx context.Context, paths []string) error {
	h := s.packs.history
	var block tree.Block
	for _, p := range paths {
		e := s.List.Get(p)
		for n, hash := range e.Blocks() {
			if err := ctx.Err(); err != nil {
				return err
			}
			if s.Stored(hash) || !s.borrow(p, need{n, e.Size, hash}, &block) {
				continue
			}
			if err := h.Add(hash, &block); err != nil {
				return err
			}
		}
	}
	return h.Flush()
}

// salvage stores anew those blobs of the damaged frames that still have their hashes.
func (h *History) salvage() error {
	keys := map[tree.Key]bool{}
	for _, state := range h.states {
		keys[tree.KeyOf(state.Lineage)] = true
	}
	pending := slices.Clone(h.unsalvaged)
	if len(pending) == 0 {
		return nil
	}
	for _, at := range pending {
		for _, b := range h.remainsOf(at) {
			if !b.fitsAny(keys) {
				continue
			}
			if err := h.addBlob(b); err != nil {
				return err
			}
		}
	}
	if err := h.Flush(); err != nil {
		return err
	}
	h.unsalvaged = h.unsalvaged[len(pending):]
	return nil
}

// remainsOf returns what looks like the blobs of a damaged frame. It finds each by its hash in the table, so a wrong
// length does not cost those after it.
func (h *History) remainsOf(at place) (blobs []blob) {
	rows, _ := h.readTable(at.pack) // what cannot be read has no remains
	i := slices.IndexFunc(rows, func(r row) bool { return r.at == at.at })
	if i < 0 {
		return nil
	}
	file, err := os.Open(h.path(uint64(at.pack), packSuffix))
	if err != nil {
		return nil
	}
	defer file.Close()
	raw := make([]byte, rows[i].size)
	_, _ = file.ReadAt(raw, int64(at.at))
	// The raw bytes serve for a frame that is not compressed, if the damage is in the header of deflate.
	plain := append(tree.ExpandDamaged(raw[journal.FrameHeaderBytes:]), raw...)
	for _, hash := range rows[i].hashes {
		if _, rest, found := bytes.Cut(plain, binary.BigEndian.AppendUint64(nil, hash)); found {
			d := decoder{rest: rest}
			blobs = append(blobs, blob{hash, d.bytes()})
		}
	}
	return blobs
}

// fitsAny reports whether a blob is a sound block or piece with one of the keys.
func (b blob) fitsAny(keys map[tree.Key]bool) bool {
	var block tree.Block
	copy(block[:], b.data)
	for key := range keys {
		piece := key.HashBytes(b.data)
		if slices.Contains([]uint64{key.Hash(&block), piece, twinOf(piece)}, b.hash) {
			return true
		}
	}
	return false
}
