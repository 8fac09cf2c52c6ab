package filesync

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	newFile  = ownDir + "/new" // an unfinished file
	oldFile  = ownDir + "/old" // the old version of a file, while it is replaced
	asideDir = ownDir + "/aside"
	// maxAside is the maximum number of folders in asideDir. The oldest are removed.
	maxAside = 32
)

// placer writes files and folders. It replaces a file as a whole: it writes and syncs a new file,
// and then renames it. os.Root prevents that symbolic links lead out of the folder.
type placer struct {
	root    *os.Root
	stamps  map[string]stamp // stamps of the files at the time of the scan
	aside   string           // folder for the versions that lost a conflict
	kept    []string         // paths of these versions
	unknown map[string]bool  // owners and groups that this device lacks
}

func newPlacer(root *os.Root, found *scan) (*placer, error) {
	if err := makeOwn(root, ownDir); err != nil {
		return nil, err
	}
	if err := errors.Join(root.RemoveAll(newFile), root.RemoveAll(oldFile)); err != nil {
		return nil, err
	}
	aside := path.Join(asideDir, time.Now().UTC().Format("2006-01-02T15.04.05.000Z"))
	return &placer{root: root, stamps: found.stamps, aside: aside, unknown: map[string]bool{}}, nil
}

// makeOwn creates a folder below ownDir, and all missing folders above it. They get the owner of
// the kept folder, so that both root and this owner can run the program.
func makeOwn(root *os.Root, dir string) error {
	if dir == "." {
		return nil
	}
	if err := makeOwn(root, path.Dir(dir)); err != nil {
		return err
	}
	if err := root.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return giveToOwner(root, dir)
}

func giveToOwner(root *os.Root, name string) error {
	info, err := root.Lstat(".")
	if err != nil {
		return err
	}
	st := info.Sys().(*syscall.Stat_t)
	if err := root.Lchown(name, int(st.Uid), int(st.Gid)); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// place executes the plan. First it removes paths, the deepest ones first. Then it writes folders
// and files, the highest ones first. It returns the new entries of the device.
func (p *placer) place(todo plan, content func(entry) ([]byte, error)) (tree, error) {
	placed := tree{}
	names := slices.Sorted(maps.Keys(todo.take))
	for _, name := range slices.Backward(names) {
		if !todo.merged[name].exists() {
			if err := p.remove(name, todo.aside[name]); err != nil {
				return nil, err
			}
		}
	}
	for _, name := range names {
		e := todo.merged[name]
		if !e.exists() {
			continue
		}
		var err error
		if e.Dir {
			err = p.folder(name, e, todo.aside[name])
		} else {
			err = p.file(name, e, todo.aside[name], content)
		}
		if err != nil {
			return nil, fmt.Errorf("put %s in place: %w", name, err)
		}
		if placed[name], err = p.observe(name, e); err != nil {
			return nil, err
		}
	}
	if err := p.sync(names); err != nil {
		return placed, err
	}
	return placed, p.dropOldest()
}

// observe returns e with the owner and the mode that the file really has. The device may not know
// the owner, and some file systems have no modes.
func (p *placer) observe(name string, e entry) (entry, error) {
	info, err := p.root.Lstat(name)
	if err != nil {
		return entry{}, err
	}
	is := entryOf(info, newOwners())
	e.Mode, e.Owner, e.Group = is.Mode, is.Owner, is.Group
	return e, nil
}

func (p *placer) folder(name string, e entry, aside bool) error {
	info, err := p.root.Lstat(name)
	if err == nil && !info.IsDir() {
		err = p.remove(name, aside)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := p.root.Mkdir(name, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := p.root.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return p.own(f, e)
}

// own sets the owner and the mode. Without the rights for this, they do not change.
func (p *placer) own(f *os.File, e entry) error {
	top, err := p.root.Lstat(".")
	if err != nil {
		return err
	}
	uid, gid := idsOf(e.Owner, e.Group)
	if uid < 0 {
		p.unknown["user "+e.Owner] = true
		uid = int(stampOf(top).uid)
	}
	if gid < 0 {
		p.unknown["group "+e.Group] = true
		gid = int(stampOf(top).gid)
	}
	mode := e.Mode & uint32(fs.ModePerm)
	if e.Dir {
		mode |= e.Mode & folderBits
	}
	if err := f.Chown(uid, gid); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	if err := unix.Fchmod(int(f.Fd()), mode); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

func (p *placer) file(name string, e entry, aside bool, content func(entry) ([]byte, error)) error {
	b, err := content(e)
	if err != nil {
		return err
	}
	f, err := p.root.OpenFile(newFile, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	err = errors.Join(err, p.own(f, e), p.root.Chtimes(newFile, time.Time{}, time.Unix(0, e.MTime)), f.Sync(), f.Close())
	if err != nil {
		return err
	}
	return p.replace(name, aside)
}

// replace renames the new file, and moves the old version aside or removes it. The hard link to the
// old version also has the changes that a program makes until then. On a file system without hard
// links, the file is missing for a moment.
func (p *placer) replace(name string, aside bool) error {
	err := p.root.Link(name, oldFile)
	if err != nil && !isGone(err) {
		err = p.root.Rename(name, oldFile)
	}
	if err != nil && !isGone(err) {
		return err
	}
	if err := p.root.Rename(newFile, name); err != nil {
		return err
	}
	return p.dispose(name, aside)
}

// isGone reports whether a path or a folder on the way to it does not exist.
func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) }

// remove removes a file or an empty folder.
func (p *placer) remove(name string, aside bool) error {
	info, err := p.root.Lstat(name)
	if isGone(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.IsDir() {
		if err := p.root.Remove(name); err != nil && !errors.Is(err, unix.ENOTEMPTY) {
			return err
		}
		return nil // files that remain in the folder are new, and the next pass saves them
	}
	if err := p.root.Rename(name, oldFile); err != nil {
		return err
	}
	return p.dispose(name, aside)
}

// dispose moves the old version of a file aside or removes it. A version that changed after the scan
// always moves aside.
func (p *placer) dispose(name string, aside bool) error {
	info, err := p.root.Lstat(oldFile)
	if isGone(err) {
		return nil
	}
	if err != nil {
		return err
	}
	is, was := stampOf(info), p.stamps[name]
	is.changed = was.changed // a link or a rename also changes this time
	if info.IsDir() {
		if p.root.Remove(oldFile) == nil {
			return nil
		}
	} else if !aside && is == was {
		return p.root.Remove(oldFile)
	}
	to := path.Join(p.aside, name)
	if err := makeOwn(p.root, path.Dir(to)); err != nil {
		return err
	}
	p.kept = append(p.kept, name)
	return p.root.Rename(oldFile, to)
}

// sync makes the renames of these paths durable. A sync of the whole file system would also wait for
// the data of all other programs.
func (p *placer) sync(names []string) error {
	dirs := map[string]bool{}
	for _, name := range names {
		dirs[path.Dir(name)] = true
	}
	for dir := range dirs {
		f, err := p.root.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
		if isGone(err) { // it was removed, too
			continue
		}
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (p *placer) dropOldest() error {
	sets, err := fs.ReadDir(p.root.FS(), asideDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for i := 0; i < len(sets)-maxAside; i++ {
		err = errors.Join(err, p.root.RemoveAll(path.Join(asideDir, sets[i].Name())))
	}
	return err
}
