package filesync

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"
)

const (
	// asideDir has a set for each pass that has replaced or removed files. A set has them under their paths.
	asideDir = ownDir + "/aside"
	// setLayout names a set. The order of the names is that of the passes.
	setLayout = "2006-01-02T15.04.05.000Z"
)

// newSet returns the path of a set that comes after all present ones, also if the clock has gone back.
func newSet(root *os.Root) (string, error) {
	sets, err := fs.ReadDir(root.FS(), asideDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	at := time.Now().UTC()
	for _, set := range sets {
		if taken, err := time.Parse(setLayout, set.Name()); err == nil && at.Before(taken.Add(time.Millisecond)) {
			at = taken.Add(time.Millisecond)
		}
	}
	return path.Join(asideDir, at.Format(setLayout)), nil
}

// makeAsideFolder creates the counterpart of the folder dir in a set. Only the owner of dir may enter it, because
// the mode of dir may be all that hides its files.
func makeAsideFolder(root *os.Root, set, dir string) error {
	if dir == "." {
		return makeOwn(root, set)
	}
	if err := makeAsideFolder(root, set, path.Dir(dir)); err != nil {
		return err
	}
	return makeFor(root, path.Join(set, dir), dir)
}

// trimAside removes the versions that exceed the limits.
func trimAside(root *os.Root) error {
	versions, err := listAside(root)
	if err != nil {
		return err
	}
	for _, v := range surplus(versions, asideLimit{files: maxAsideFiles, bytes: maxAsideBytes}) {
		err = errors.Join(err, removeAside(root, path.Join(asideDir, v.set, v.name)))
	}
	return err
}

// listAside returns the versions, the oldest first. It leaves out those in the folders of other users.
func listAside(root *os.Root) (versions []asideVersion, err error) {
	err = fs.WalkDir(root.FS(), asideDir, func(at string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && !e.IsDir() {
			info, err = e.Info()
		}
		if isGone(err) || errors.Is(err, fs.ErrPermission) {
			return nil
		}
		if set, name, inSet := strings.Cut(strings.TrimPrefix(at, asideDir+"/"), "/"); info != nil && inSet {
			versions = append(versions, asideVersion{set: set, name: name, size: info.Size()})
		}
		return err
	})
	return versions, err
}

// removeAside removes a path below asideDir, and then the folders that have become empty.
func removeAside(root *os.Root, at string) error {
	for ; at != asideDir; at = path.Dir(at) {
		if err := root.Remove(at); errors.Is(err, syscall.ENOTEMPTY) {
			break
		} else if err != nil && !isGone(err) {
			return err
		}
	}
	return nil
}
