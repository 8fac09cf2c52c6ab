package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// damageError names a file whose content does not have its stored hash.
type damageError struct{ path string }

func (e damageError) Error() string { return fmt.Sprintf("%.200q has changed without a write", e.path) }

func isFull(err error) bool {
	return errors.Is(err, ErrFull) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// preserve saves what a replay will overwrite.
func (s *Store) preserve(ctx context.Context, affected effects) error {
	reserved := affected.growth().bytes
	keptWhole := false
	if s.state.stays() {
		var err error
		keptWhole, err = s.keep(ctx, affected.losses(), reserved)
		if err != nil && (s.state.Reason != Replaced || !isFull(err)) {
			return err
		}
	}
	if s.state.Anchor != nil && !s.hashesFit() {
		return nil // the anchor waits for a Scan
	}
	if err := s.closeAnchor(ctx, reserved); err != nil {
		return err
	}
	p := pointFile{number: s.state.Generation, header: header{Commit: s.state.Commit, Reason: s.state.Reason, Made: time.Now()}}
	if keptWhole || s.state.Time.IsZero() || sameFiles(s.journal.last.Sums, s.state.Sums) || s.repeatsLastPoint() {
		p.suffix = linkSuffix
	}
	if len(affected) == 0 || (p.suffix == linkSuffix && len(s.chain) == 0) {
		return nil
	}
	err := s.extendChain(p, reserved, func(w *opWriter) error { return s.undo(affected, w.add) })
	if !isFull(err) || (s.state.Phase.unique() && !keptWhole) {
		return err
	}
	s.state.ShortenedAt = time.Now()
	return s.dropChain()
}

// undo emits the operations that reverse a replay. Like a sender, it removes each entry by itself.
func (s *Store) undo(affected effects, emit func(tree.Op) error) error {
	paths := slices.Sorted(maps.Keys(affected))
	for _, p := range slices.Backward(paths) {
		if affected[p].replaced && !affected.isRenamed(p) {
			if err := emit(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
				return err
			}
		}
	}
	for _, p := range paths {
		var err error
		switch e := affected[p]; {
		case e.old == nil:
		case affected.isRenamed(p):
			err = errors.Join(emit(tree.Op{Verb: tree.Move, Path: p, From: e.movedTo}), emit(tree.Op{Verb: tree.Put, Path: p, Meta: e.old.Meta}))
		default:
			err = s.emitEntry(p, e.old.Meta, e.overwrites, e.fills, emit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// emitEntry emits an entry of the folders, with some of its blocks. It checks those against their hashes.
// A wanted block that is a hole must also be among wantedHoles.
func (s *Store) emitEntry(p string, meta tree.Meta, wanted, wantedHoles func(block int64) bool, emit func(tree.Op) error) error {
	if err := emit(tree.Op{Verb: tree.Put, Path: p, Meta: meta}); err != nil || meta.Size == 0 {
		return err
	}
	file, err := s.folders.Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	var known *tree.Entry
	if s.hashesFit() && !s.restoring { // a person may restore because of the damage
		known = s.hashes.Get(p)
	}
	key := tree.KeyOf(s.hashes.id)
	var block tree.Block
	stored := known.Clone()
	var holeEnd int64
	for n := range tree.Blocks(meta.Size) {
		if !wanted(n) {
			continue
		}
		if n >= holeEnd {
			holeEnd = stored.SkipHole(file, n)
		}
		if n < holeEnd && !wantedHoles(n) {
			continue
		}
		if err := block.Read(file, n, meta.Size); err != nil {
			return s.folders.Explain(p, err)
		}
		if known != nil && key.Hash(&block) != known.Hashes.At(n) {
			return damageError{p}
		}
		if err := emit(writeOf(p, meta, n, &block)); err != nil {
			return err
		}
	}
	return nil
}

func writeOf(p string, meta tree.Meta, n int64, block *tree.Block) tree.Op {
	return tree.Op{Verb: tree.Write, Path: p, Meta: meta, Offset: n * tree.BlockSize, Data: block.Within(n, meta.Size)}
}

// differences emits the operations that lead from one state to another. fill emits a block of the second.
// With overlay, what only the first state has remains.
func differences(from, to *tree.Index, overlay bool, emit func(tree.Op) error, fill func(p string, e *tree.Entry, n int64) error) error {
	removed := map[string]bool{}
	differing := from.Differing(to)
	for _, p := range differing {
		if old, e := from.Get(p), to.Get(p); old != nil && !e.Is(old.Kind) && (!overlay || e != nil) {
			removed[p] = true
		}
	}
	var paths []string
	for _, p := range differing {
		if from.Get(p) != nil && (removed[p] || tree.Below(p, removed) || (overlay && to.Get(p) == nil && hasRelative(to, p))) {
			paths = append(paths, p)
		}
	}
	for _, p := range slices.Backward(paths) {
		removed[p] = true
		if err := emit(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
			return err
		}
	}
	for _, p := range differing {
		e := to.Get(p)
		old := from.Get(p)
		if removed[p] {
			old = nil
		}
		if e == nil || (overlay && old.Is(tree.Dir)) {
			continue
		}
		if err := emit(tree.Op{Verb: tree.Put, Path: p, Meta: e.Meta}); err != nil {
			return err
		}
		has := old.Clone()
		has.Put(e.Meta)
		for n := range e.Hashes.Differing(&has.Hashes, tree.Blocks(e.Size)) {
			if err := fill(p, e, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasRelative reports whether p is a WAL or a journal that would not fit the database in an index.
func hasRelative(index *tree.Index, p string) bool {
	return isCompanion(p) && slices.ContainsFunc(family(p), func(relative string) bool { return index.Get(relative).Is(tree.File) })
}

func sortedPaths(index *tree.Index) []string {
	paths := slices.AppendSeq(make([]string, 0, index.Len()), index.Paths())
	slices.Sort(paths)
	return paths
}
