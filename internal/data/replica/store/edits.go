package store

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/sqlite"
)

// The journal of a standby has patches for the files as they were. If a person changes such a file, the patches
// must not be mixed into it, but they may be the newest data that exists. So the journal waits. If the edit is
// undone, the copy is whole again. Otherwise all other files get their versions when newer data is about to
// arrive, or when the person accepts the folders.

// isTrace reports whether an entry is what SQLite leaves beside a database that was only read: the index of the
// WAL, or an empty WAL. Neither has data.
func (s *Store) isTrace(p string, e *tree.Entry) bool {
	db, isIndex := strings.CutSuffix(p, sqlite.IndexSuffix)
	if !isIndex {
		db = strings.TrimSuffix(p, sqlite.WALSuffix)
	}
	companionWithoutData := db != p && e.Is(tree.File) && (isIndex || e.Size == 0)
	if !companionWithoutData || s.hashes.Index == nil {
		return false
	}
	// The folders of a running program and of a first copy have no list of what belongs there.
	listed := s.hashesFit() || s.state.Phase == origin.Tainted || s.state.Phase == origin.Foreign
	return listed && s.hashes.Get(p) == nil && s.hashes.Get(db).Is(tree.File)
}

// walk visits all entries of the folders but the traces of a reader, which may still have them open.
func (s *Store) walk(ctx context.Context, visit func(p string, e *tree.Entry) error) error {
	return s.folders.WalkAll(ctx, func(p string, e *tree.Entry) error {
		if s.isTrace(p, e) {
			return nil
		}
		return visit(p, e)
	})
}

// stat is to Folders.Stat what walk is to Folders.WalkAll.
func (s *Store) stat(p string) (*tree.Entry, error) {
	e, err := s.folders.Stat(p)
	if s.isTrace(p, e) {
		return nil, nil
	}
	return e, err
}

// clearTraces removes the traces whose place the journal takes, or whose database it removes.
func (s *Store) clearTraces(affected effects) error {
	var paths []string
	for p, e := range affected {
		if e.old == nil && isCompanion(p) {
			paths = append(paths, p)
		}
		if e.old.Is(tree.File) && e.replaced {
			paths = append(paths, p+sqlite.IndexSuffix, p+sqlite.WALSuffix)
		}
	}
	for _, p := range paths {
		if e, _ := s.folders.Stat(p); !s.isTrace(p, e) { // a name may be too long, and then there is none
			continue
		}
		if err := s.applier.apply(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
			return err
		}
	}
	return s.applier.finish()
}

// editedInJournal returns the paths that the journal cannot be applied to, because a person has changed them or
// another file of their database.
func (s *Store) editedInJournal(ctx context.Context) ([][]byte, error) {
	affected, err := s.affected()
	if err != nil {
		return nil, err
	}
	edited := map[string]bool{}
	for _, changed := range slices.Collect(maps.Keys(affected)) {
		for _, p := range family(changed) {
			e, err := s.effectAt(affected, p)
			if err != nil {
				return nil, err
			}
			if s.hasStoredContent(ctx, p, e.old) {
				continue
			}
			for _, lost := range append(family(changed), e.movedTo, e.movedFrom) {
				edited[lost] = true
			}
		}
	}
	delete(edited, "")
	paths := slices.Sorted(maps.Keys(edited))
	if len(paths) > origin.MaxEdited {
		paths = s.folders.Roots()
	}
	var names [][]byte
	for _, p := range paths {
		names = append(names, []byte(p))
	}
	return names, ctx.Err()
}

// hasStoredContent reports whether an entry differs from the stored one in its mode or date at most.
func (s *Store) hasStoredContent(ctx context.Context, p string, found *tree.Entry) bool {
	known := s.hashes.Get(p)
	switch {
	case known == nil || found == nil:
		return known == nil && found == nil
	case sameOutline(p, known, found):
		return true
	case known.Kind != found.Kind || known.Size != found.Size || known.Target != found.Target:
		return false
	}
	read := found.Clone()
	err := s.folders.HashFile(ctx, tree.KeyOf(s.hashes.id), p, read)
	return err == nil && read.Hashes.Sum() == known.Hashes.Sum()
}

// MergeEdits ends the wait of the journal. The edited files stay as they are, and all others get the last version.
func (s *Store) MergeEdits(ctx context.Context) error {
	if !s.state.WaitsForEdits() {
		return nil
	}
	if err := s.replayJournal(ctx); err != nil {
		return err
	}
	return s.Verify(ctx) // the folders are not that version
}

// replayUnedited visits the operations of the journal, except for those on edited files.
func (s *Store) replayUnedited(visit func(tree.Op) error) error {
	edited := map[string]bool{}
	for _, p := range s.state.Edited {
		edited[string(p)] = true
	}
	return s.journal.Replay(func(op tree.Op) error {
		if len(edited) > 0 && (edited[op.Path] || tree.Below(op.Path, edited)) {
			return nil
		}
		return visit(op)
	})
}
