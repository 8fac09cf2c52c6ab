package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// unfinishedName is the name of a restore point or of kept files until they are durable.
const unfinishedName = "unfinished"

// Kept returns the directory of the files that only a person removes, and the number of sets in it.
func (c Config) Kept() (dir string, sets int) {
	dir = filepath.Join(c.Dir, keptName)
	entries, _ := os.ReadDir(dir) // a person may have removed it
	return dir, len(entries)
}

// keep copies files to a new set of kept files, under their absolute paths.
func (s *Store) keep(files map[string]*tree.Entry) error {
	if len(files) == 0 {
		return nil
	}
	unfinished := s.path(unfinishedName)
	defer os.RemoveAll(unfinished)
	need := s.growth
	for _, e := range files {
		need += tree.Blocks(e.Size) * tree.BlockSize
	}
	err := errors.Join(os.RemoveAll(unfinished), s.makeRoom(s.Dir, need), os.Mkdir(unfinished, 0o700), os.MkdirAll(s.path(keptName), 0o700))
	if err == nil {
		err = s.copyAll(files, unfinished)
	}
	if err == nil {
		err = os.Rename(unfinished, s.path(keptName, time.Now().UTC().Format("2006-01-02T150405.000Z")))
	}
	if err != nil {
		return fmt.Errorf("keep the files that only this device has: %w", err)
	}
	return smallfile.SyncDir(s.path(keptName))
}

func (s *Store) copyAll(files map[string]*tree.Entry, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for p, e := range files {
		name := "." + s.folders.Abs(p)
		uid, gid, err := s.folders.OwnerIDs(e.Owner)
		if err = errors.Join(err, root.MkdirAll(filepath.Dir(name), 0o700)); err != nil {
			return err
		}
		if e.Kind == tree.Link {
			err = root.Symlink(e.Target, name)
		} else if err = copyFile(s.folders, p, root, name); err == nil {
			err = errors.Join(root.Chown(name, uid, gid), root.Chmod(name, os.FileMode(e.Mode).Perm()), root.Chtimes(name, time.Time{}, time.Unix(0, e.ModTime)))
		}
		if err != nil {
			return err
		}
	}
	return unix.Syncfs(int(s.journal.file.Fd())) // for the directories
}
