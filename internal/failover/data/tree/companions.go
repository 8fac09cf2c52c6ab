package tree

import (
	"context"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
)

// CompanionSuffixes has the endings of the files that belong to a SQLite database.
var CompanionSuffixes = []string{sqlite.WALSuffix, sqlite.IndexSuffix, sqlite.JournalSuffix}

// databaseOf returns the database whose companion p would be, and otherwise p.
func databaseOf(p string) string {
	for _, suffix := range CompanionSuffixes {
		if db, ok := strings.CutSuffix(p, suffix); ok && !strings.HasSuffix(db, "/") {
			return db
		}
	}
	return p
}

// Excludes is Layout.Excludes, except that the companions of a database go where the database goes. A WAL
// beside another state of its database corrupts it.
func (f *Folders) Excludes(p string) bool { return f.ExcludesAmong(p, f.look) }

// ExcludesAmong is Folders.Excludes for the files that look describes.
func (l Layout) ExcludesAmong(p string, look func(p string) (exists, regular bool)) bool {
	matches := l.Excludes(p)
	db := databaseOf(p)
	if db == p || l.Excludes(db) == matches {
		return matches
	}
	if exists, regular := look(p); exists && !regular {
		return matches
	}
	if matches {
		return false
	}
	_, regular := look(db)
	return regular
}

func (f *Folders) look(p string) (exists, regular bool) {
	root, name := f.Locate(p)
	if root == nil {
		return false, false
	}
	info, err := root.Lstat(name)
	return err == nil, err == nil && info.Mode().IsRegular()
}

// StaleCompanions explains a walk that does not have the stored outline. A copy from a release that let
// patterns exclude companions may have some from an earlier state of their database. It returns them if
// the folders have the outline without them, and otherwise nil.
func (f *Folders) StaleCompanions(ctx context.Context, outline uint64) (map[string]*Entry, error) {
	stale := map[string]*Entry{}
	err := f.WalkAll(ctx, func(p string, e *Entry) error {
		if f.Layout.Excludes(p) {
			stale[p] = e
		} else {
			outline -= SumsOf(p, e).Outline
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if outline != 0 || len(stale) == 0 {
		return nil, nil
	}
	return stale, nil
}
