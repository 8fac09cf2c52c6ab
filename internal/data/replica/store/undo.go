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

// IsFull reports whether an error is a lack of room.
func IsFull(err error) bool {
	return errors.Is(err, ErrFull) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// preserve saves what a replay will overwrite.
func (s *Store) preserve(ctx context.Context, affected effects) error {
	reserved := affected.growth().bytes
	var keptWhole, named bool
	if s.state.stays() {
		var err error
		keptWhole, named, err = s.keepEdit(ctx, affected, reserved)
		if err != nil && (s.state.Reason != Replaced || !IsFull(err)) {
			return err
		}
	}
	lost := s.state.Loss.Point == s.state.Generation && !s.state.Loss.Found.IsZero()
	if keptWhole && lost { // the restore point would only repeat that state
		s.state.Loss.Point = s.kept[len(s.kept)-1].number
	}
	if s.state.Anchor != nil && !s.hashesFit() {
		return nil // the anchor waits for a Scan
	}
	if err := s.closeAnchor(ctx, reserved); err != nil {
		return err
	}
	p := pointFile{number: s.state.Generation, header: header{Commit: s.state.Commit, Reason: s.state.reasonForAll(), Made: time.Now()}}
	if !named && !s.restoring { // the person has only removed files
		p.Edit = s.editName()
	}
	needless := sameFiles(s.journal.last.Sums, s.state.Sums) || s.repeatsLastPoint()
	if keptWhole || s.state.Time.IsZero() || (needless && !lost) {
		p.suffix = linkSuffix
	}
	if len(affected) == 0 || (p.suffix == linkSuffix && len(s.chain) == 0) {
		return nil
	}
	err := s.extendChain(p, reserved, func(w *opWriter) error { return s.undo(affected, w) })
	if !IsFull(err) || (s.state.Phase.unique() && !keptWhole) {
		return err
	}
	s.state.ShortenedAt = time.Now()
	return s.dropChain()
}

// undo emits the operations that reverse a replay. Like a sender, it removes each entry by itself.
func (s *Store) undo(affected effects, w *opWriter) error {
	emit := w.add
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
			if err := emit(tree.Op{Verb: tree.Move, Path: p, From: e.movedTo}); err != nil {
				return err
			}
			err = emit(tree.Op{Verb: tree.Put, Path: p, Meta: e.old.Meta})
		default:
			err = s.emitEntry(p, e.old.Meta, saving{wanted: e.overwrites, wantedHole: e.fills, emit: emit, lose: w.addLack})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// saving says what emitEntry does with the blocks of a file.
type saving struct {
	wanted     func(block int64) bool
	wantedHole func(block int64) bool // is asked too if the block is a hole
	emit       func(tree.Op) error
	// lose gets a damaged block during a restore, which a person may have asked for because of that damage. If
	// it is nil, the block is emitted as it is.
	lose func(p string, meta tree.Meta, block int64) error
}

// emitEntry emits an entry of the folders, with some of its blocks. It checks those against their hashes.
func (s *Store) emitEntry(p string, meta tree.Meta, save saving) error {
	if err := save.emit(tree.Op{Verb: tree.Put, Path: p, Meta: meta}); err != nil || meta.Size == 0 {
		return err
	}
	file, err := s.folders.Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	var known *tree.Entry
	if s.hashesFit() && (!s.restoring || save.lose != nil) {
		known = s.hashes.Get(p)
	}
	key := tree.KeyOf(s.hashes.id)
	var block tree.Block
	stored := known.Clone()
	var holeEnd int64
	for n := range tree.Blocks(meta.Size) {
		if !save.wanted(n) {
			continue
		}
		if n >= holeEnd {
			holeEnd = stored.SkipHole(file, n)
		}
		if n < holeEnd && !save.wantedHole(n) {
			continue
		}
		if err := block.Read(file, n, meta.Size); err != nil {
			return s.folders.Explain(p, err)
		}
		switch {
		case known == nil || key.Hash(&block) == known.Hashes.At(n):
			err = save.emit(writeOf(p, meta, n, &block))
		case s.restoring:
			s.noteDamage(s.folders.Abs(p))
			err = save.lose(p, meta, n) // the earlier points would get the damage too
		default:
			err = damageError{p}
		}
		if err != nil {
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
