package undochain

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// Format 1 kept the files that differed as plain files: under their absolute paths, in a directory of
// SetsName that is named by the time. They count as partial states of the device's own data.
const (
	setLayout = "2006-01-02T150405.000Z"
)

// ListSets notices the sets that a person has removed. It measures only those that are new to it.
func (d *Dir) ListSets() error {
	entries, err := os.ReadDir(d.path(SetsName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	numbers := map[string]uint64{}
	var sets []packstore.State
	for _, entry := range entries {
		at, err := time.Parse(setLayout, entry.Name())
		if err != nil {
			continue
		}
		s := packstore.Summary{Number: d.Marks.KeptSets[entry.Name()], Time: at, Reason: packstore.OwnData, Kept: true, Partial: true}
		if s.Number == 0 {
			s.Number = d.NextNumber()
		}
		if i := slices.IndexFunc(d.sets, func(known packstore.State) bool { return known.Number == s.Number }); i >= 0 {
			s.Size = d.sets[i].Size
		} else {
			s.Size = sizeBelow(filepath.Join(d.Path, SetsName, entry.Name()))
		}
		numbers[entry.Name()] = s.Number
		sets = append(sets, packstore.State{Summary: s})
	}
	d.sets = sets
	if maps.Equal(numbers, d.Marks.KeptSets) {
		return nil
	}
	d.Marks.KeptSets = numbers
	return d.SaveMarks()
}

// sizeBelow is only shown to people, so it skips what it cannot read.
func sizeBelow(dir string) (size int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return nil
	})
	return size
}

// setDir returns "" for a state that is no set.
func (d *Dir) setDir(number uint64) string {
	for name, n := range d.Marks.KeptSets {
		if n == number {
			return filepath.Join(d.Path, SetsName, name)
		}
	}
	return ""
}

// readSet leaves out the directories, whose owners and modes were not kept.
func (c *Content) readSet(ctx context.Context, dir string, layout tree.Layout) error {
	layout.Dirs = slices.Clone(layout.Dirs)
	for i, folder := range layout.Dirs {
		kept, err := safepath.MakeDir(filepath.Join(dir, folder), 0o700) // a program's user may own parts of the set
		if err != nil {
			return err
		}
		layout.Dirs[i] = kept.Name()
		_ = kept.Close()
	}
	set, err := tree.Open(layout)
	if err != nil {
		return err
	}
	err = set.WalkAll(ctx, func(p string, e *tree.Entry) error {
		if e.Kind == tree.Dir {
			return nil
		}
		err := set.HashFile(ctx, c.Blocks.key, p, e)
		c.Index.Set(p, e)
		return err
	})
	if err == nil && c.Index.Len() == 0 {
		err = fmt.Errorf("%s has no file of the present folders", dir)
	}
	if err != nil {
		set.Close()
		return err
	}
	c.Set = set
	return nil
}
