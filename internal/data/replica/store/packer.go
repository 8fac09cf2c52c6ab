package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// effort limits the packing for which somebody waits. It ends when both limits are reached.
type effort struct {
	bytes int64
	time  time.Duration
}

var (
	inBackground = effort{4 << 20, scrubFor}
	beforeReplay = effort{32 << 20, time.Second}
	beforeStart  = effort{32 << 20, 2 * time.Second}
	toTheEnd     = effort{bytes: math.MaxInt64}
)

// damageError names a block that does not have its stored hash.
type damageError struct {
	path  string
	block int64
}

func (e damageError) Error() string { return fmt.Sprintf("%.200q has changed without a write", e.path) }

// readBlock fills b with block n of a file.
type readBlock func(p string, n int64, b *tree.Block) error

// packer adds the blocks of some files to the history, in one or several steps.
type packer struct {
	history *history.History
	index   *tree.Index
	paths   []string // that are left
	block   int64    // in the first of them
	skip    func(p string, n int64, hash uint64) bool
}

// run fails with ErrFull when the history has grown by room. What it has added is durable, also after an error of read.
func (k *packer) run(ctx context.Context, read readBlock, room int64, limit effort) (err error) {
	defer func() { err = cmp.Or(k.history.Flush(), err) }()
	ceiling := k.history.Usage().Bytes + room
	began := time.Now()
	var block tree.Block
	for len(k.paths) > 0 {
		p := k.paths[0]
		e := k.index.Get(p)
		for k.block = range e.Hashes.Filled(k.block, tree.Blocks(e.Size)) {
			hash := e.Hashes.At(k.block)
			switch {
			case k.skip(p, k.block, hash):
				continue
			case ctx.Err() != nil:
				return ctx.Err()
			case limit.bytes <= 0 && time.Since(began) >= limit.time:
				return nil
			case k.history.Usage().Bytes >= ceiling:
				return ErrFull
			}
			if err := read(p, k.block, &block); err != nil {
				return err
			}
			if err := k.history.Add(hash, &block); err != nil {
				return err
			}
			limit.bytes -= tree.BlockSize
		}
		k.paths = k.paths[1:]
		k.block = 0
	}
	k.paths = nil
	return nil
}

// packFolders runs a packer whose index describes the folders, with the key of this ID.
func (s *Store) packFolders(ctx context.Context, k *packer, id string, room int64, limit effort) error {
	files := tree.BlockReader{Folders: s.folders}
	defer files.Close()
	key := tree.KeyOf(id)
	return k.run(ctx, func(p string, n int64, b *tree.Block) error {
		e := k.index.Get(p)
		if err := files.Read(p, n, e.Size, b); err != nil {
			return fmt.Errorf("read a block for a saved state: %w", err)
		}
		if key.Hash(b) != e.Hashes.At(n) {
			return damageError{p, n}
		}
		return nil
	}, room, limit)
}

// backlog is the work of giving the folders a copy in the packs, so that their next saved state stands alone.
type backlog struct {
	packer
	lent    map[string]bool
	quota   int64 // for which lent was chosen
	stalled bool  // it waits for room, or for the next version
}

// packAhead goes on with the backlog, as far as the room goes. The stored hashes must fit.
func (s *Store) packAhead(ctx context.Context, limit effort) error {
	b := &s.backlog
	if index := s.hashes.Index; b.index != index {
		*b = backlog{quota: s.limits().Copy}
		b.lent = lentFiles(index, b.quota)
		b.packer = packer{history: s.history, index: index, paths: newestFiles(index, b.quota)}
		b.skip = func(_ string, _ int64, hash uint64) bool { return s.history.Has(hash) }
	}
	err := s.packFolders(ctx, &b.packer, s.hashes.id, s.room()-s.growth.bytes, limit)
	b.stalled = err != nil && ctx.Err() == nil
	if IsFull(err) {
		return nil
	}
	return err
}

// Packing reports whether Pack has work.
func (s *Store) Packing() bool {
	b := &s.backlog
	return s.hasVersion(s.state.ID) && !s.journal.MidVersion() && (b.index != s.hashes.Index || (len(b.paths) > 0 && !b.stalled))
}

// Pack copies some more of the folders to the packs, the newest files first.
func (s *Store) Pack(ctx context.Context) error {
	if !s.Packing() {
		return nil
	}
	err := s.packAhead(ctx, inBackground)
	damage, differs := errors.AsType[damageError](err)
	switch {
	case differs && s.isDamaged(damage.path, damage.block):
		return s.Spoil(damage.path)
	case differs || tree.IsGone(err): // Maintain notices the edit
		return nil
	case err != nil:
		return err
	case s.Packing() || len(s.backlog.lent) > 0:
		return nil
	}
	s.reviewSoon()
	return s.review(ctx)
}

// lentFiles returns the files that newestFiles leaves out.
func lentFiles(index *tree.Index, budget int64) map[string]bool {
	if index.Used() <= budget {
		return nil
	}
	lent := map[string]bool{}
	for p := range index.Paths() {
		lent[p] = true
	}
	for _, p := range newestFiles(index, budget) {
		delete(lent, p)
	}
	return lent
}

// newestFiles returns the files that have changed last, without those that do not fit into the budget.
func newestFiles(index *tree.Index, budget int64) (paths []string) {
	type file struct {
		path          string
		modTime, size int64
	}
	all := make([]file, 0, index.Len())
	for p, e := range index.All() {
		if e.Size > 0 && e.Used() <= budget {
			all = append(all, file{p, e.ModTime, e.Used()})
		}
	}
	slices.SortFunc(all, func(a, b file) int { return cmp.Or(cmp.Compare(b.modTime, a.modTime), cmp.Compare(a.path, b.path)) })
	for _, f := range all {
		if f.size <= budget {
			budget -= f.size
			paths = append(paths, f.path)
		}
	}
	return paths
}
