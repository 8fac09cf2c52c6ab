package store

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// unsharedName is the name of a copy that is about to replace a file with several names.
const unsharedName = ".edgeraft-unshared"

var fileTypes = map[tree.Kind]fs.FileMode{tree.File: 0, tree.Dir: fs.ModeDir, tree.Link: fs.ModeSymlink}

// applier carries operations out in the folders. It replaces whatever is in their way, because an
// interrupted replay may have left the result of any later operation there.
type applier struct {
	folders   *tree.Folders
	unflushed tree.Unflushed
	pending   int    // about the bytes since the last flush
	dir       string // a path that is known to consist of directories
	file      *os.File
	put       tree.Op // of file
}

func (a *applier) apply(op tree.Op) error {
	var err error
	if op.Verb == tree.Write {
		_, err = a.file.WriteAt(op.Data, op.Offset)
		a.unflushed.Add(op.Path)
		if len(op.Data) > tree.BlockSize/2 { // small patches mostly hit the same few blocks
			a.pending += tree.BlockSize
		}
	} else if err = a.closeFile(); err == nil {
		err = a.applyToName(op)
	}
	if err != nil || a.pending < flushBytes {
		return a.folders.Explain(op.Path, err)
	}
	a.pending = 0
	return a.folders.Flush(a.unflushed)
}

func (a *applier) applyToName(op tree.Op) error {
	if !tree.IsRoot(op.Path) {
		if err := a.makeDirs(path.Dir(op.Path)); err != nil {
			return err
		}
		a.unflushed.Add(path.Dir(op.Path))
	}
	root, name := a.folders.Locate(op.Path)
	switch {
	case op.Verb == tree.Remove:
		return root.RemoveAll(name)
	case op.Meta.Kind == tree.File:
		return a.openFile(op)
	case op.Meta.Kind == tree.Link:
		uid, gid, err := a.folders.OwnerIDs(op.Meta.Owner)
		if err != nil {
			return err
		}
		return errors.Join(root.RemoveAll(name), root.Symlink(op.Meta.Target, name), root.Lchown(name, uid, gid))
	}
	if err := a.makeDirs(op.Path); err != nil {
		return err
	}
	dir, err := a.folders.Read(op.Path)
	if err != nil {
		return err
	}
	return errors.Join(a.setAccess(dir, op), dir.Close())
}

// makeWay removes what is at a path unless it has this kind. It returns what remains, or nil.
func (a *applier) makeWay(p string, kind tree.Kind) (fs.FileInfo, error) {
	root, name := a.folders.Locate(p)
	info, err := root.Lstat(name)
	if err == nil && info.Mode().Type() == fileTypes[kind] {
		return info, nil
	}
	if err != nil && !tree.IsGone(err) {
		return nil, err
	}
	a.pending += tree.BlockSize
	if err != nil {
		return nil, nil
	}
	return nil, root.RemoveAll(name)
}

func (a *applier) makeDirs(p string) error {
	if !tree.IsRoot(p) && !tree.Contains(p, a.dir) {
		if err := a.makeDirs(path.Dir(p)); err != nil {
			return err
		}
		root, name := a.folders.Locate(p)
		info, err := a.makeWay(p, tree.Dir)
		if err == nil && info == nil {
			err = root.Mkdir(name, 0o700)
		} else if err == nil && info.Mode()&0o700 != 0o700 {
			err = root.Chmod(name, info.Mode()|0o700)
		}
		if err != nil {
			return err
		}
	}
	a.dir = p
	return nil
}

func (a *applier) openFile(op tree.Op) error {
	root, name := a.folders.Locate(op.Path)
	info, err := a.makeWay(op.Path, tree.File)
	switch {
	case info == nil:
	case info.Sys().(*syscall.Stat_t).Nlink > 1 || !mayChange(info):
		err = a.unshare(op.Path)
	case info.Mode()&0o200 == 0:
		err = root.Chmod(name, 0o600)
	}
	if err != nil {
		return err
	}
	if a.file, err = root.OpenFile(name, os.O_WRONLY|os.O_CREATE|syscall.O_NONBLOCK, 0o600); err != nil {
		return err
	}
	a.put = op
	if info != nil && info.Size() == op.Meta.Size {
		return nil
	}
	return a.file.Truncate(op.Meta.Size)
}

func mayChange(info fs.FileInfo) bool {
	return os.Geteuid() == 0 || uint32(os.Geteuid()) == info.Sys().(*syscall.Stat_t).Uid
}

// unshare gives a path a file of its own, so that a write does not reach the other names of the old one.
func (a *applier) unshare(p string) error {
	root, name := a.folders.Locate(p)
	temporary := path.Join(path.Dir(name), unsharedName)
	if err := root.RemoveAll(temporary); err != nil {
		return err
	}
	if err := copyFile(a.folders, p, root, temporary); err != nil {
		return err
	}
	return root.Rename(temporary, name)
}

// copyFile copies a file of the folders to a new file, and flushes its content.
func copyFile(folders *tree.Folders, p string, root *os.Root, name string) error {
	from, err := folders.Read(p)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer to.Close()
	for {
		n, err := io.Copy(to, io.LimitReader(from, flushBytes))
		if err = errors.Join(err, to.Sync()); err != nil || n < flushBytes {
			return err
		}
	}
}

func (a *applier) setAccess(file *os.File, op tree.Op) error {
	a.unflushed.Add(op.Path)
	uid, gid, err := a.folders.OwnerIDs(op.Meta.Owner)
	if err == nil && uid != -1 {
		err = file.Chown(uid, gid)
	}
	if err != nil {
		return err
	}
	var st syscall.Stat_t
	if syscall.Fstat(int(file.Fd()), &st) == nil && st.Mode&^syscall.S_IFMT == op.Meta.Mode {
		return nil // the directory may belong to another user
	}
	return syscall.Fchmod(int(file.Fd()), op.Meta.Mode)
}

func (a *applier) closeFile() error {
	if a.file == nil {
		return nil
	}
	root, name := a.folders.Locate(a.put.Path)
	err := errors.Join(a.setAccess(a.file, a.put), a.file.Close(), root.Chtimes(name, time.Time{}, time.Unix(0, a.put.Meta.ModTime)))
	a.file = nil
	return err
}

// finish makes all operations durable.
func (a *applier) finish() error {
	a.dir = ""
	return errors.Join(a.closeFile(), a.folders.Flush(a.unflushed))
}
