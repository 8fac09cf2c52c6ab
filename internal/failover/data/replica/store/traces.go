package store

import (
	"context"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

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
	s.viewed = nil
	return s.folders.WalkAll(ctx, func(p string, e *tree.Entry) error {
		s.noteViewer(p)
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
