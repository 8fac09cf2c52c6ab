package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// asideDir, within a folder, has the excluded files of the directories that the holder lacks, under their
// paths. It is always excluded, so a walk agrees with the version. They go back when their directory does.
const asideDir = ".edgeraft/excluded"

// SetAside returns the directories with excluded files that wait for the return of their own directory.
func (c Config) SetAside() (dirs []string) {
	for _, dir := range c.Layout.Dirs {
		if entries, _ := os.ReadDir(path.Join(dir, asideDir)); len(entries) > 0 {
			dirs = append(dirs, path.Join(dir, asideDir))
		}
	}
	return dirs
}

// asideOf returns the path at which p waits.
func asideOf(p string) string {
	number, within, _ := strings.Cut(p, "/")
	return path.Join(number, asideDir, within)
}

// remove removes p and all below it, except that it sets excluded files aside.
func (a *applier) remove(p string) error {
	root, name := a.folders.Locate(p)
	info, err := root.Lstat(name)
	if tree.IsGone(err) {
		return nil
	}
	if err == nil && info.IsDir() {
		err = a.empty(p, info)
	}
	if errors.Is(err, syscall.EBUSY) { // a mount point cannot be renamed, but its directory can
		return a.setAside(p)
	}
	if err != nil {
		return err
	}
	return root.Remove(name)
}

func (a *applier) empty(dir string, info fs.FileInfo) error {
	root, name := a.folders.Locate(dir)
	if info.Mode()&0o700 != 0o700 {
		_ = root.Chmod(name, info.Mode()|0o700) // it may belong to another user, and be empty
	}
	names, err := a.list(dir)
	if err != nil {
		return err
	}
	// A companion counts as excluded only while its database is there, so it goes first.
	for _, name := range slices.Backward(names) {
		if p := dir + "/" + name; a.folders.Excludes(p) {
			err = a.setAside(p)
		} else {
			err = a.remove(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// list returns the sorted names in a directory.
func (a *applier) list(dir string) ([]string, error) {
	file, err := a.folders.Read(dir)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	names, err := file.Readdirnames(0)
	slices.Sort(names)
	return names, err
}

func (a *applier) setAside(p string) error {
	root, name := a.folders.Locate(p)
	_, aside := a.folders.Locate(asideOf(p))
	number, _, _ := strings.Cut(p, "/")
	if err := a.within(number, func() error { return makeAsideDirs(root, path.Dir(aside)) }); err != nil {
		return err
	}
	for dir := asideOf(p); !tree.IsRoot(dir); {
		dir = path.Dir(dir)
		a.unflushed.Add(dir)
	}
	if err := renameAside(root, aside); err != nil {
		return err
	}
	return move(root, name, aside)
}

// makeAsideDirs is MkdirAll, except that a file in the way gets another name.
func makeAsideDirs(root *os.Root, name string) error {
	if info, err := root.Lstat(name); name == "." || (err == nil && info.IsDir()) {
		return err
	}
	if err := makeAsideDirs(root, path.Dir(name)); err != nil {
		return err
	}
	if err := renameAside(root, name); err != nil {
		return err
	}
	return root.Mkdir(name, 0o700)
}

// move renames an entry. A directory must be writable for that, because its entry ".." changes.
func move(root *os.Root, from, to string) error {
	err := root.Rename(from, to)
	info, statErr := root.Lstat(from)
	if !errors.Is(err, syscall.EACCES) || statErr != nil || !info.IsDir() || root.Chmod(from, info.Mode()|0o200) != nil {
		return err
	}
	if err = root.Rename(from, to); err != nil {
		to = from
	}
	return errors.Join(err, root.Chmod(to, info.Mode()))
}

// renameAside gives what is at a name a numbered one.
func renameAside(root *os.Root, name string) error {
	const maxStemBytes = 240
	if _, err := root.Lstat(name); err != nil {
		return nil
	}
	dir, base := path.Split(name)
	for n := 1; ; n++ { // it ends, because the directory is finite
		older := fmt.Sprintf("%s%s.~%d~", dir, base[:min(len(base), maxStemBytes)], n)
		if _, err := root.Lstat(older); err != nil {
			return root.Rename(name, older)
		}
	}
}

// putBack returns the excluded files of a directory. It replaces no file, and leaves those that the
// patterns no longer match.
func (a *applier) putBack(dir string) error {
	names, _ := a.list(asideOf(dir)) // usually there is none
	if tree.IsRoot(dir) || len(names) == 0 {
		return nil
	}
	var taken string // a name that has a newer file
	for _, name := range names {
		p := dir + "/" + name
		root, to := a.folders.Locate(p)
		if _, err := root.Lstat(to); err == nil {
			taken = name
			continue
		}
		suffix, extends := strings.CutPrefix(name, taken)
		if !a.folders.Excludes(p) || (extends && slices.Contains(tree.CompanionSuffixes, suffix)) {
			continue
		}
		_, from := a.folders.Locate(asideOf(p))
		if err := a.within(dir, func() error { return move(root, from, to) }); err != nil {
			return err
		}
		a.unflushed.Add(asideOf(dir))
	}
	root, aside := a.folders.Locate(asideOf(dir))
	for aside != "." && root.Remove(aside) == nil { // only an empty one goes
		aside = path.Dir(aside)
	}
	return nil
}
