package store

import (
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// The Store changes no file of a database that has a connection in WAL mode, such as that of a viewer.
//
// After a change in place, the viewer would write its old WAL into the new data when it closes. After a replacement by a
// copy, the program's locks would no longer stop it, and it could remove the program's WAL by its name.

// refuseViewed returns an error if one of these paths belongs to such a database.
func (s *Store) refuseViewed(paths iter.Seq[string]) error {
	for p := range paths {
		if db := databaseOf(p); !tree.IsRoot(p) && isViewed(s.folders, db) {
			abs := s.folders.Abs(db)
			return fmt.Errorf("another program has %s open, and must close it first; `%s` names it", abs, format.Command("sudo fuser -v %s", abs))
		}
	}
	return nil
}

// noteViewer is called for each path of a walk. A connection in WAL mode always has a WAL.
func (s *Store) noteViewer(p string) {
	if db, isWAL := strings.CutSuffix(p, sqlite.WALSuffix); isWAL && isViewed(s.folders, db) {
		s.viewed = append(s.viewed, db, p)
	}
}

// viewerObstacle returns the refusal that the next replay would meet, as far as the last walk can tell.
func (s *Store) viewerObstacle() error {
	known := s.index != nil && s.hashes.Index != nil
	if !known || !s.Behind() {
		return nil
	}
	changing := slices.DeleteFunc(slices.Clone(s.viewed), func(p string) bool { return s.index.Get(p).Equal(s.hashes.Get(p)) })
	return s.refuseViewed(slices.Values(changing))
}

// refuseViewedRestore returns the refusal that a restore would meet, before it has saved anything.
func (s *Store) refuseViewedRestore(job restoreJob) error {
	if err := s.viewerObstacle(); err != nil {
		return err
	}
	stays := func(p string) bool { return job.partial && job.target.Get(p) == nil }
	return s.refuseViewed(slices.Values(slices.DeleteFunc(s.hashes.Differing(job.target), stays)))
}

// databaseOf returns p, unless that is the name of a file beside a database.
func databaseOf(p string) string {
	for _, suffix := range tree.CompanionSuffixes {
		if db, found := strings.CutSuffix(p, suffix); found {
			return db
		}
	}
	return p
}

// isViewed reports whether a database has a connection in WAL mode. One with an exclusive lock has no index.
func isViewed(folders *tree.Folders, db string) bool {
	locked := func(p string, inUse func(*os.File) bool) bool {
		file, err := folders.Read(p)
		if err != nil {
			return false
		}
		defer file.Close()
		return inUse(file)
	}
	if wal, _ := folders.Stat(db + sqlite.WALSuffix); wal != nil && locked(db, sqlite.DatabaseInUse) {
		return true
	}
	return locked(db+sqlite.IndexSuffix, sqlite.IndexInUse)
}
