package store

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A Move renames a file of the folders, so its content is neither sent nor written nor saved. It could not be
// repeated after later operations. So it only comes in the first version of a journal, from a file that the
// journal has not touched, to a path that the folders do not have. A replay carries all of them out first.

// A version with a Move costs two checkpoints. It must spare one part in moveShare of a full journal, and
// moveEntryBytes for each entry at which they look.
const (
	moveShare      = 8
	moveEntryBytes = 256
)

// MovesFrom returns the size from which renamed files are worth a Move, or 0 if the Store takes none now.
func (s *Store) MovesFrom() int64 {
	if !s.takesMoves() || s.journal.MidVersion() {
		return 0
	}
	return s.JournalBytes/moveShare + int64(s.index.Len())*moveEntryBytes
}

func (s *Store) takesMoves() bool {
	return s.index != nil && s.hasVersion(s.scanned) && !s.state.MustKeep()
}

// Settle is a Checkpoint that does not end the stream.
func (s *Store) Settle(ctx context.Context) error {
	if !s.Behind() || s.journal.MidVersion() {
		return nil
	}
	if err := s.Checkpoint(ctx); err != nil {
		return err
	}
	if s.index == nil {
		return errChangedOutside
	}
	s.packBeforeReady(ctx, saved.InBackground)
	return nil
}

// canRename reports whether a replay would find the entry e at the old name, and nothing at the new one.
func (s *Store) canRename(e *tree.Entry, op tree.Op) bool {
	if !s.takesMoves() || s.Behind() {
		return false
	}
	unchanged := e.Is(tree.File) && e.Equal(s.hashes.Get(op.From))
	return unchanged && s.index.Get(op.Path) == nil && s.hashes.Get(op.Path) == nil
}

func (s *Store) receiveMove(op tree.Op) error {
	e := s.index.Get(op.From)
	if !s.canRename(e, op) {
		return fmt.Errorf("%w: %.80q cannot be renamed", tree.ErrMalformed, op.From)
	}
	s.index.Set(op.Path, e)
	s.index.Set(op.From, nil)
	s.urgent = true
	return s.journal.Add(op)
}

func (s *Store) noteMove(all effects, op tree.Op) error {
	from, err := s.effectAt(all, op.From)
	if err != nil {
		return err
	}
	from.replaced = true
	from.movedTo = op.Path
	to := all[op.Path]
	to.replaced = true
	to.movedFrom = op.From
	return nil
}

func (all effects) hasMoves() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(all)), func(e *effect) bool { return e.movedTo != "" })
}

// isRenamed reports whether p is one of the two paths of a file that only gets another name.
func (all effects) isRenamed(p string) bool {
	from := all[p]
	if from.movedFrom != "" {
		from = all[from.movedFrom]
	}
	to := all[from.movedTo]
	return to != nil && to.old == nil && from.old.Is(tree.File) && len(to.written) == 0 && to.cut >= from.old.Size
}

// replayMoves may be repeated until the state says that it has ended.
func (s *Store) replayMoves() error {
	err := s.replayUnedited(func(op tree.Op) error {
		if op.Verb != tree.Move {
			return nil
		}
		return s.folders.Explain(op.From, s.applier.rename(op.From, op.Path))
	})
	if err != nil {
		return err
	}
	if err := s.applier.finish(); err != nil {
		return err
	}
	s.state.EndMoves()
	return s.saveState()
}

func (a *applier) rename(from, to string) error {
	a.unflushed.Add(path.Dir(from)) // a killed process may have left the rename in the page cache
	for dir := to; !tree.IsRoot(dir); {
		dir = path.Dir(dir)
		a.unflushed.Add(dir)
	}
	root, old := a.folders.Locate(from)
	_, name := a.folders.Locate(to)
	if _, err := root.Lstat(old); tree.IsGone(err) {
		return nil
	}
	if err := a.makeDirs(path.Dir(to)); err != nil {
		return err
	}
	return a.within(path.Dir(from), func() error {
		return a.within(path.Dir(to), func() error { return root.Rename(old, name) })
	})
}
