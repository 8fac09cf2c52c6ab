package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// copyFile is the file of a backup or of an export.
type copyFile struct {
	dir  *safepath.Dir
	name string
	// kind completes the sentence "The file is ...".
	kind string
	// isKind reports whether a file is known to be an earlier copy of the same data. Any other file may be the last
	// copy of something.
	isKind func(*io.SectionReader) bool
}

// writeCopy gives the file what produce writes. An existing file is touched only once the new one is durable, and
// only by renames, which exFAT and network shares have too.
func (inv *invocation) writeCopy(ctx context.Context, c copyFile, produce func(io.Writer) error) error {
	file, err := os.CreateTemp(c.dir.Path(), ".edgeraft-unfinished-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if err := produce(file); err != nil {
		return err
	}
	if err := cmp.Or(file.Sync(), file.Close()); err != nil { // some shares rename no open file
		return err
	}
	replaceable, err := await(ctx, c.replaceable)
	if err != nil {
		return err
	}
	if !replaceable {
		if err := inv.renameStranger(c); err != nil {
			return err
		}
	}
	if err := os.Rename(file.Name(), c.dir.Path(c.name)); err != nil {
		return err
	}
	return smallfile.SyncDir(c.dir.Path())
}

// replaceable reports whether the name is free, or has an earlier copy of the same data.
func (c copyFile) replaceable() (bool, error) {
	old, err := os.OpenFile(c.dir.Path(c.name), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist), nil // nothing is known of a file that cannot be opened
	}
	defer old.Close()
	info, err := old.Stat()
	if err != nil {
		return false, err
	}
	return c.isKind(io.NewSectionReader(old, 0, info.Size())), nil
}

// renameStranger durably gives the existing file a name that no other file has.
func (inv *invocation) renameStranger(c copyFile) error {
	info, err := os.Lstat(c.dir.Path(c.name))
	if err != nil {
		return err
	}
	var kept string
	for err == nil {
		// A share may not show yet what another device has just named, so the name has a random part.
		kept = c.name + ".kept-" + info.ModTime().Format(time.DateOnly) + "-" + strings.ToLower(rand.Text()[:6])
		_, err = os.Lstat(c.dir.Path(kept))
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(c.dir.Path(c.name), c.dir.Path(kept)); err != nil {
		return err
	}
	inv.note("%s is not known to be %s, so it is kept as %s", format.Printable(c.name), c.kind, format.Printable(filepath.Join(c.dir.Name(), kept)))
	return smallfile.SyncDir(c.dir.Path())
}
