package store

import (
	"fmt"
	"iter"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/sqlite"
)

// The Store never changes a database that another process, such as a viewer, has open. That process would keep its old
// index of the WAL for the program to trip over, and write its old WAL into the new data when it closes. So the files are
// first replaced by copies. SQLite notices that, and then neither makes a checkpoint nor removes the WAL:
// see databaseIsUnmoved in its pager.c.

// detachedName is that of such a copy until it is complete. Its directory is always excluded.
const detachedName = ".edgeraft/detached"

// detachViewers does that for the databases to which some paths belong. It leaves out the files that are about to go.
func (s *Store) detachViewers(paths iter.Seq[string], goes func(p string) bool) error {
	for p := range paths {
		db := p
		for _, suffix := range tree.CompanionSuffixes {
			db = strings.TrimSuffix(db, suffix)
		}
		if tree.IsRoot(p) || !isViewed(s.folders, db) {
			continue
		}
		for _, file := range []string{db, db + sqlite.WALSuffix, db + sqlite.IndexSuffix} {
			if goes(file) {
				continue
			}
			if err := replaceByCopy(s.folders, file); err != nil {
				return fmt.Errorf("close the program that has %s open, because it cannot be left a copy of its own: %w", s.folders.Abs(db), err)
			}
		}
	}
	return nil
}

// isViewed also looks at the index of the WAL, which an interrupted attempt may have left.
func isViewed(folders *tree.Folders, db string) bool {
	locked := func(p string, inUse func(*os.File) bool) bool {
		file, err := folders.Read(p)
		if err != nil {
			return false
		}
		defer file.Close()
		return inUse(file)
	}
	return locked(db, sqlite.DatabaseInUse) || locked(db+sqlite.IndexSuffix, sqlite.IndexInUse)
}

func replaceByCopy(folders *tree.Folders, p string) error {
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
