package store

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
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
	// behind lets the next operations go on during a flush. flushing then gets its result.
	behind   bool
	flushing chan error
}

func (a *applier) apply(op tree.Op) error {
	var err error
	if op.Verb == tree.Move { // see Store.replayMoves
		return nil
	}
	if op.Verb == tree.Write {
		_, err = a.file.WriteAt(op.Data, op.Offset)
		a.unflushed.Add(op.Path)
		if len(op.Data) > tree.BlockSize/2 { // small patches mostly hit the same few blocks
			a.pending += tree.BlockSize
		}
	} else if err = a.closeFile(); err == nil {
		err = a.applyToName(op)
	}
	if err != nil {
		return a.folders.Explain(op.Path, err)
	}
	if a.pending < journal.FlushBytes {
		return nil
	}
	a.pending = 0
	if err := a.awaitFlush(); err != nil {
		return err
	}
	if !a.behind {
		return a.folders.Flush(a.unflushed)
	}
	unflushed := a.unflushed
	flushing := make(chan error, 1)
	a.unflushed = tree.Unflushed{}
	a.flushing = flushing
	go func() { flushing <- a.folders.Flush(unflushed) }()
	return nil
}

func (a *applier) awaitFlush() error {
	flushing := a.flushing
	if a.flushing = nil; flushing == nil {
		return nil
	}
	return <-flushing
}

func (a *applier) applyToName(op tree.Op) error {
	if !tree.IsRoot(op.Path) {
		if err := a.makeDirs(path.Dir(op.Path)); err != nil {
			return err
		}
		a.unflushed.Add(path.Dir(op.Path))
	}
	return a.within(path.Dir(op.Path), func() error { return a.change(op) })
}

// within runs a repeatable change of a directory's entries. Without root, a read-only directory becomes
// writable for that time.
func (a *applier) within(dir string, change func() error) error {
	err := change()
	root, name := a.folders.Locate(dir)
	if !errors.Is(err, syscall.EACCES) || root == nil {
		return err
	}
	info, statErr := root.Lstat(name)
	if statErr != nil || info.Mode()&0o700 == 0o700 || root.Chmod(name, info.Mode()|0o700) != nil {
		return err
	}
	a.unflushed.Add(dir)
	return errors.Join(change(), root.Chmod(name, info.Mode()))
}

func (a *applier) change(op tree.Op) error {
	switch {
	case op.Verb == tree.Remove:
		return a.remove(op.Path)
	case op.Meta.Kind == tree.File:
		return a.openFile(op)
	case op.Meta.Kind == tree.Link:
		return a.makeLink(op)
	}
	if err := a.makeDirs(op.Path); err != nil {
		return err
	}
	dir, err := a.folders.Read(op.Path)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := a.setMeta(dir, op); err != nil {
		return err
	}
	return a.putBack(op.Path)
}

func (a *applier) makeLink(op tree.Op) error {
	uid, gid, err := a.folders.OwnerIDs(op.Meta.Owner)
	if err != nil {
		return err
	}
	if err := a.remove(op.Path); err != nil {
		return err
	}
	root, name := a.folders.Locate(op.Path)
	if err := root.Symlink(op.Meta.Target, name); err != nil {
		return err
	}
	return root.Lchown(name, uid, gid)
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
	return nil, a.remove(p)
}

func (a *applier) makeDirs(p string) error {
	if !tree.IsRoot(p) && !fspath.Within(a.dir, p) {
		if err := a.makeDirs(path.Dir(p)); err != nil {
			return err
		}
		if err := a.within(path.Dir(p), func() error { return a.makeDir(p) }); err != nil {
			return err
		}
	}
	a.dir = p
	return nil
}

func (a *applier) makeDir(p string) error {
	root, name := a.folders.Locate(p)
	info, err := a.makeWay(p, tree.Dir)
	switch {
	case err != nil:
		return err
	case info == nil:
		return root.Mkdir(name, 0o700)
	case info.Mode()&0o500 != 0o500 && os.Geteuid() != 0:
		return root.Chmod(name, info.Mode()|0o500)
	}
	return nil
}

func (a *applier) openFile(op tree.Op) error {
	file, before, err := a.openToWrite(op.Path)
	if err != nil {
		return err
	}
	a.file = file
	a.put = op
	if before != nil && before.Size() == op.Meta.Size {
		return nil
	}
	return a.file.Truncate(op.Meta.Size)
}

// openToWrite also returns what the file was before, or nil for a new one.
func (a *applier) openToWrite(p string) (*os.File, fs.FileInfo, error) {
	root, name := a.folders.Locate(p)
	info, err := a.makeWay(p, tree.File)
	switch {
	case info == nil:
	case info.Sys().(*syscall.Stat_t).Nlink > 1 || !mayChange(info):
		err = a.unshare(p)
	case info.Mode()&0o200 == 0:
		err = root.Chmod(name, 0o600)
	}
	if err != nil {
		return nil, nil, err
	}
	const flags = os.O_WRONLY | os.O_CREATE | syscall.O_NONBLOCK | syscall.O_LARGEFILE
	file, err := root.OpenFile(name, flags, 0o600)
	if errors.Is(err, syscall.ETXTBSY) { // a process runs it
		if err := a.unshare(p); err != nil {
			return nil, nil, err
		}
		file, err = root.OpenFile(name, flags, 0o600)
	}
	return file, info, err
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
	to, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_LARGEFILE, 0o600)
	if err != nil {
		return err
	}
	defer to.Close()
	for {
		n, err := io.Copy(to, io.LimitReader(from, journal.FlushBytes))
		if err != nil {
			return err
		}
		if err := to.Sync(); err != nil {
			return err
		}
		if n < journal.FlushBytes {
			return nil
		}
	}
}

func (a *applier) setMeta(file *os.File, op tree.Op) error {
	a.unflushed.Add(op.Path)
	return a.folders.SetMeta(file, op.Meta)
}

func (a *applier) closeFile() error {
	if a.file == nil {
		return nil
	}
	err := errors.Join(a.setMeta(a.file, a.put), a.file.Close())
	a.file = nil
	return err
}

// finish makes all operations durable.
func (a *applier) finish() error {
	a.dir = ""
	a.behind = false
	// The flush in the background must have ended also after an error.
	if err := errors.Join(a.closeFile(), a.awaitFlush()); err != nil {
		return err
	}
	return a.folders.Flush(a.unflushed)
}
