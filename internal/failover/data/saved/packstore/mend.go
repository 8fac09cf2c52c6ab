package packstore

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

// Audit reads packs from a number on, until it has read about the size of one full pack. It thus finds damage before a
// person relies on the packs. Audit returns the number to go on with, and the bytes that it has read.
func (ps *Store) Audit(from uint32) (next uint32, read int64, err error) {
	for _, pack := range slices.Sorted(maps.Keys(ps.packs)) {
		if pack < from || read >= packBytes {
			continue
		}
		from = pack + 1
		read += ps.packs[pack]
		rows, err := ps.readTable(pack)
		if err != nil {
			return from, read, err
		}
		for _, r := range rows {
			if _, err := ps.readFrame(framePos{pack, r.at}); err != nil {
				return from, read, err
			}
		}
	}
	return from, read, nil
}

// readMended opens a state after this device has done what it can about damage. It ignores the errors of its writes,
// because a full card must not prevent an export.
func (ps *Store) readMended(ctx context.Context, state State, lender Lender) (*Snapshot, error) {
	s, err := ps.read(ctx, state, lender)
	if err != nil {
		return nil, err
	}
	if s.StandsAlone() {
		return s, nil
	}
	before := ps.lastPack
	_ = ps.salvage()
	// The state is meant to stand alone, so the blocks that it has lost are packed again from the lenders.
	if !state.mayBorrow() {
		_ = s.PackBorrowed(ctx, s.AllFiles.SortedPaths())
		s.Close()
	}
	if ps.lastPack == before {
		return s, nil
	}
	return ps.read(ctx, state, lender)
}

// PackBorrowed adds the blocks of some files that only a lender has.
func (s *Snapshot) PackBorrowed(ctx context.Context, paths []string) error {
	ps := s.packs.store
	var block tree.Block
	for _, p := range paths {
		e := s.AllFiles.Get(p)
		for n, hash := range e.Blocks() {
			if err := ctx.Err(); err != nil {
				return err
			}
			if s.Stored(hash) || !s.borrow(p, wantedBlock{n, e.Size, hash}, &block) {
				continue
			}
			if err := ps.Add(hash, &block); err != nil {
				return err
			}
		}
	}
	return ps.Flush()
}

// salvage stores anew the blobs of the damaged frames that still match their hashes.
func (ps *Store) salvage() error {
	keys := map[tree.Key]bool{}
	for _, state := range ps.states {
		keys[tree.KeyOf(state.Lineage)] = true
	}
	pending := slices.Clone(ps.unsalvaged)
	if len(pending) == 0 {
		return nil
	}
	for _, at := range pending {
		for _, b := range ps.remainsOf(at) {
			if !b.fitsAny(keys) {
				continue
			}
			if err := ps.addBlob(b); err != nil {
				return err
			}
		}
	}
	if err := ps.Flush(); err != nil {
		return err
	}
	ps.unsalvaged = ps.unsalvaged[len(pending):]
	return nil
}

// remainsOf returns what looks like the blobs of a damaged frame. It finds each blob by its hash from the table, so a
// damaged length does not cost the blobs after it.
func (ps *Store) remainsOf(at framePos) (blobs []blob) {
	// A pack whose table cannot be read has no remains.
	rows, _ := ps.readTable(at.pack)
	i := slices.IndexFunc(rows, func(r row) bool { return r.at == at.at })
	if i < 0 {
		return nil
	}
	file, err := os.Open(ps.path(uint64(at.pack), packSuffix))
	if err != nil {
		return nil
	}
	defer file.Close()
	raw := make([]byte, rows[i].size)
	_, _ = file.ReadAt(raw, int64(at.at))
	// The raw bytes are searched too. They serve for a frame that is not compressed, if the damage is in the header of
	// deflate.
	plain := append(tree.ExpandDamaged(raw[journal.FrameHeaderBytes:]), raw...)
	for _, hash := range rows[i].hashes {
		if _, rest, found := bytes.Cut(plain, binary.BigEndian.AppendUint64(nil, hash)); found {
			d := decoder{rest: rest}
			blobs = append(blobs, blob{hash, d.bytes()})
		}
	}
	return blobs
}

// fitsAny reports whether a blob is an intact block or piece under one of the keys.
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
