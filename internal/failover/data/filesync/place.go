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

// newFile is an unfinished file.
const newFile = ownDir + "/new"

// placer writes files and folders. It replaces a file as a whole: it writes and syncs a new file,
// and then renames it. os.Root prevents that symbolic links lead out of the folder.
type placer struct {
	root    *os.Root
	found   *scan
	aside   string          // set for the versions that this placer replaces or removes
	kept    []string        // paths of these versions
	unknown map[string]bool // owners and groups that this device lacks
}

func newPlacer(root *os.Root, found *scan) (*placer, error) {
	if err := makeOwn(root, ownDir); err != nil {
		return nil, err
	}
	if err := root.RemoveAll(newFile); err != nil {
		return nil, err
	}
	aside, err := newSet(root)
	return &placer{root: root, found: found, aside: aside, unknown: map[string]bool{}}, err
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
	return makeFor(root, dir, ".")
}

// makeFor creates a folder that only the owner of the path model may enter, unless it exists.
func makeFor(root *os.Root, dir, model string) error {
	if err := root.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return giveToOwner(root, dir, model)
}

func giveToOwner(root *os.Root, name, model string) error {
	info, err := root.Lstat(model)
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
			if err := p.remove(name); err != nil {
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
			err = p.folder(name, e)
		} else {
			err = p.file(name, e, content)
		}
		if err != nil {
			return nil, fmt.Errorf("put %s in place: %w", name, err)
		}
		if placed[name], err = p.observe(name, e); err != nil {
			return nil, err
		}
	}
	return placed, p.sync(append(names, p.keptPaths()...))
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

func (p *placer) folder(name string, e entry) error {
	info, err := p.root.Lstat(name)
	if err == nil && !info.IsDir() {
		err = p.remove(name)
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

func (p *placer) file(name string, e entry, content func(entry) ([]byte, error)) error {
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
	return p.replace(name, e)
}

// replace renames the new file, which has the entry e, and keeps the old version aside. The hard link to the old
// version also has the changes that a program makes until then. On a file system without hard links, the file is
// missing for a moment.
func (p *placer) replace(name string, e entry) error {
	info, err := p.root.Lstat(name)
	if err == nil && info.IsDir() {
		err = p.replaceFolder(name)
	} else if err == nil {
		return p.replaceFile(name, e)
	}
	if err != nil && !isGone(err) {
		return err
	}
	return p.root.Rename(newFile, name)
}

func (p *placer) replaceFile(name string, e entry) error {
	to, err := p.prepareAside(name)
	if err != nil {
		return err
	}
	linked := p.root.Link(name, to) == nil
	if !linked {
		if err := p.root.Rename(name, to); err != nil {
			return errors.Join(err, removeAside(p.root, path.Dir(to)))
		}
	}
	err = p.root.Rename(newFile, name)
	stillThere := err != nil && linked
	// After a change of the mode or the owner alone, the old version would show the content to its former readers.
	if stillThere || (err == nil && p.found.tree[name].sameContent(e) && p.isAsScanned(name, to)) {
		return errors.Join(err, removeAside(p.root, to))
	}
	p.kept = append(p.kept, name)
	return err
}

// isAsScanned reports whether the file name, which now lies at the path at, has not changed since the scan.
func (p *placer) isAsScanned(name, at string) bool {
	info, err := p.root.Lstat(at)
	if err != nil {
		return false
	}
	is, was := stampOf(info), p.found.stamps[name]
	is.changed = was.changed // a link or a rename also changes this time
	return is == was
}

// replaceFolder makes way for a file. The folder may still have files that are new, or that are not copied.
func (p *placer) replaceFolder(name string) error {
	left, err := fs.ReadDir(p.root.FS(), name)
	if err != nil {
		return err
	}
	for _, e := range left {
		child := path.Join(name, e.Name())
		if e.IsDir() {
			err = p.replaceFolder(child)
		} else {
			err = p.moveAside(child)
		}
		if err != nil {
			return err
		}
	}
	return p.root.Remove(name)
}

// isGone reports whether a path or a folder on the way to it does not exist.
func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) }

// remove moves a file aside, or removes an empty folder.
func (p *placer) remove(name string) error {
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
	return p.moveAside(name)
}

func (p *placer) moveAside(name string) error {
	to, err := p.prepareAside(name)
	if err != nil {
		return err
	}
	if err := p.root.Rename(name, to); err != nil {
		return errors.Join(err, removeAside(p.root, path.Dir(to)))
	}
	p.kept = append(p.kept, name)
	return nil
}

// prepareAside returns the path for the old version of a file.
func (p *placer) prepareAside(name string) (string, error) {
	return path.Join(p.aside, name), makeAsideFolder(p.root, p.aside, path.Dir(name))
}

// keptPaths returns the new paths of the old versions, with the folders that lead to them.
func (p *placer) keptPaths() (paths []string) {
	for _, name := range p.kept {
		for at := path.Join(p.aside, name); at != ownDir; at = path.Dir(at) {
			paths = append(paths, at)
		}
	}
	return paths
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
