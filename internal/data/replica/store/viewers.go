package store

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/sqlite"
)

// A connection in WAL mode, such as that of a viewer, trusts its index of the WAL. If the Store changed the database under
// it, the program would trip over that index, and the viewer would write its old WAL into the new data when it closes.
//
// Such a connection opens no file by its name any more, and once its database is replaced, it neither makes a closing
// checkpoint nor removes the WAL (databaseIsUnmoved in SQLite's pager.c). So the Store leaves it the old files, and goes on
// with copies. Any other connection must keep its database, or it would pair the old one with the program's journal. If there
// may be both kinds, the Store refuses.

// detachedName is that of such a copy until it is complete. Its directory is always excluded.
const detachedName = ".edgeraft/detached"

// detachViewers does that for the databases to which some paths belong. It leaves out the files that are about to go.
func (s *Store) detachViewers(paths iter.Seq[string], goes func(p string) bool) error {
	done := map[string]bool{}
	for p := range paths {
		db := p
		for _, suffix := range tree.CompanionSuffixes {
			db = strings.TrimSuffix(db, suffix)
		}
		if tree.IsRoot(p) || done[db] {
			continue
		}
		if !isViewed(s.folders, db) {
			continue
		}
		done[db] = true
		if err := detach(s.folders, db, goes); err != nil {
			return fmt.Errorf("close the programs that have %s open: %w", s.folders.Abs(db), err)
		}
	}
	return nil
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

var errViewed = errors.New("the database cannot be updated under them")

// detach takes the index last, so that isViewed finds an interrupted attempt.
func detach(folders *tree.Folders, db string, goes func(p string) bool) error {
	root, name := folders.Locate(db)
	dbInfo, dbErr := root.Lstat(name)
	walInfo, walErr := root.Lstat(name + sqlite.WALSuffix)
	if errors.Join(dbErr, walErr) != nil {
		return errViewed
	}
	safe := func() bool { return sqlite.AllUseWAL(dbInfo, walInfo) }
	if !safe() {
		return errViewed
	}
	for _, file := range []string{db, db + sqlite.WALSuffix, db + sqlite.IndexSuffix} {
		if goes(file) {
			continue
		}
		if err := replaceByCopy(folders, file, func() bool { return file != db || safe() }); err != nil {
			return err
		}
	}
	return nil
}

// replaceByCopy asks stillSafe once the copy is complete, which may take minutes.
func replaceByCopy(folders *tree.Folders, p string, stillSafe func() bool) error {
	e, _ := folders.Stat(p) // a name may be too long, and then there is none
	if !e.Is(tree.File) {
		return nil
	}
	root, name := folders.Locate(p)
	if _, room, _ := free(root.Name()); room < e.Size {
		return errNeeds(root.Name(), e.Size-room)
	}
	if err := root.MkdirAll(path.Dir(detachedName), 0o755); err != nil {
		return err
	}
	defer func() {
		_ = root.Remove(detachedName)
		_ = root.Remove(path.Dir(detachedName)) // if it is empty
	}()
	if err := root.RemoveAll(detachedName); err != nil {
		return err
	}
	if err := copyFile(folders, p, root, detachedName); err != nil {
		return err
	}
	if err := copyMeta(folders, p, e.Meta); err != nil {
		return err
	}
	if folders.Differs(p, e) {
		return errChangedOutside
	}
	if !stillSafe() {
		return errViewed
	}
	if err := root.Rename(detachedName, name); err != nil {
		return err
	}
	unflushed := tree.Unflushed{}
	unflushed.Add(path.Dir(p))
	return folders.Flush(unflushed)
}

func copyMeta(folders *tree.Folders, p string, meta tree.Meta) error {
	root, name := folders.Locate(p)
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}
	file, err := root.OpenFile(detachedName, os.O_WRONLY|syscall.O_NONBLOCK|syscall.O_LARGEFILE, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	owner := info.Sys().(*syscall.Stat_t)
	_ = file.Chown(int(owner.Uid), int(owner.Gid)) // for an owner that is not replicated; only root may do that
	if err := folders.SetMeta(file, meta); err != nil {
		return err
	}
	return file.Sync()
}
