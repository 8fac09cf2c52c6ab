// Package fetch brings the Compose files, env files and images of a service from one device to another. The
// files travel in a relayed call, which only root can make and no log keeps.
package fetch

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// Topic is the relayed call whose answer is a Bundle in JSON.
const Topic = "fetch"

// maxFileBytes leaves room for several files in one relayed answer.
const maxFileBytes = 128 << 10

// Bundle is what a device hands out. Devices of different releases exchange it, so its JSON names never change.
type Bundle struct {
	Sum    string          `json:"sum"` // of the Compose files, as in the definition
	Folder Access          `json:"folder"`
	Files  []File          `json:"files"`
	Images []compose.Image `json:"images"`
	// Withheld has the env files that a person has to copy, because they are links or lie elsewhere.
	Withheld []string `json:"withheld,omitempty"`
}

// File is a Compose file or an env file.
type File struct {
	Path    string `json:"path"`
	Text    []byte `json:"text"`
	Compose bool   `json:"compose,omitempty"` // otherwise it is an env file
	Access
}

// Access has the names of the owners, whose numbers may differ between devices.
type Access struct {
	User  string      `json:"user,omitempty"`
	Group string      `json:"group,omitempty"`
	Mode  fs.FileMode `json:"mode"`
}

func accessOf(info fs.FileInfo) Access {
	a := Access{Mode: info.Mode().Perm()}
	stat := info.Sys().(*syscall.Stat_t)
	if u, err := user.LookupId(strconv.Itoa(int(stat.Uid))); err == nil {
		a.User = u.Username
	}
	if g, err := user.LookupGroupId(strconv.Itoa(int(stat.Gid))); err == nil {
		a.Group = g.Name
	}
	return a
}

// apply gives root what belongs to a user or group that this device lacks.
func (a Access) apply(f *os.File) error {
	var uid, gid int
	if u, err := user.Lookup(a.User); err == nil {
		uid, _ = strconv.Atoi(u.Uid) // a number on Linux
	}
	if g, err := user.LookupGroup(a.Group); err == nil {
		gid, _ = strconv.Atoi(g.Gid)
	}
	if err := f.Chown(uid, gid); err != nil {
		return err
	}
	return f.Chmod(a.Mode.Perm())
}

var errElsewhere = errors.New("it lies outside of the project's folder")

// open returns the folder in which a file of the project lies, and its name there. No link leads out of that
// folder, because another user may have placed it.
func open(spec service.Spec, path string) (root *os.Root, name string, err error) {
	dir := compose.Directory(spec)
	named := spec.Project != nil && slices.Contains(slices.Concat(spec.Project.Files, spec.Project.EnvFiles), path)
	switch {
	case path != filepath.Clean(path):
		return nil, "", errElsewhere
	case named || path == spec.Compose:
		dir = filepath.Dir(path)
	case !fspath.Within(path, dir) || path == dir:
		return nil, "", errElsewhere
	}
	if name, err = filepath.Rel(dir, path); err != nil {
		return nil, "", err
	}
	root, err = safepath.OpenRoot(dir)
	return root, name, err
}

func read(spec service.Spec, path string) (File, error) {
	root, name, err := open(spec, path)
	if err != nil {
		return File{}, err
	}
	defer root.Close()
	link, err := root.Lstat(name)
	if err != nil {
		return File{}, err
	}
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe would block
	if err != nil {
		return File{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return File{}, err
	}
	if !info.Mode().IsRegular() || !os.SameFile(link, info) {
		return File{}, errors.New("it is not a regular file")
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(text) > maxFileBytes {
		return File{}, fmt.Errorf("it has more than %d KiB", maxFileBytes>>10)
	}
	return File{Path: path, Text: text, Access: accessOf(info)}, err
}

// Pack reads the files of a project.
func Pack(spec service.Spec, images []compose.Image) (Bundle, error) {
	folder, err := os.Stat(compose.Directory(spec))
	if err != nil {
		return Bundle{}, err
	}
	b := Bundle{Sum: spec.ComposeSum, Folder: accessOf(folder), Images: images}
	for _, path := range compose.Sources(spec) {
		f, err := read(spec, path)
		if err != nil {
			return Bundle{}, fmt.Errorf("read %s: %w", path, err)
		}
		f.Compose = true
		b.Files = append(b.Files, f)
	}
	for _, path := range compose.VariableFiles(spec) {
		if f, err := read(spec, path); err == nil {
			b.Files = append(b.Files, f)
		} else {
			b.Withheld = append(b.Withheld, path)
		}
	}
	return b, nil
}
