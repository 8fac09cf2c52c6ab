package fetch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// MakeFolder makes the folder of the project if it is missing. It makes no parent, whose owner is unknown.
func MakeFolder(spec service.Spec, access Access) error {
	dir := compose.Directory(spec)
	parent, err := safepath.OpenRoot(filepath.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the folder %s is missing; make it with the same owner as on the holder", filepath.Dir(dir))
	}
	if err != nil {
		return err
	}
	defer parent.Close()
	switch err := parent.Mkdir(filepath.Base(dir), 0o700); {
	case errors.Is(err, fs.ErrExist):
		return nil
	case err != nil:
		return err
	}
	f, err := safepath.Open(dir, os.O_RDONLY|syscall.O_DIRECTORY)
	if err != nil {
		return err
	}
	return errors.Join(access.apply(f), f.Close())
}

// Apply carries out a change, and returns the path at which it has kept the old file, or "".
func (c Change) Apply(spec service.Spec, now time.Time) (kept string, err error) {
	root, name, err := open(spec, c.Path)
	if err != nil {
		return "", err
	}
	defer root.Close()
	if c.Old != nil {
		suffix := now.Format(".replaced-20060102-150405.000")
		if err := create(root, name+suffix, *c.Old); err != nil {
			return "", fmt.Errorf("keep the old file: %w", err)
		}
		kept = c.Path + suffix
	}
	if c.New == nil {
		return kept, root.Remove(name)
	}
	if err := root.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return kept, err
	}
	part := name + now.Format(".fetched-20060102-150405.000")
	if err := create(root, part, *c.New); err != nil {
		return kept, err
	}
	return kept, root.Rename(part, name)
}

func create(root *os.Root, name string, file File) error {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(writeDurably(f, file), f.Close()); err != nil {
		return errors.Join(err, root.Remove(name))
	}
	return nil
}

// writeDurably fills a new file. Each error of package os names its step.
func writeDurably(f *os.File, file File) error {
	if _, err := f.Write(file.Text); err != nil {
		return err
	}
	if err := file.apply(f); err != nil {
		return err
	}
	return f.Sync()
}
