package undochain

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// Format 1 kept the files that differed as plain files: under their absolute paths, in a directory of
// setsName that is named by the time. They become partial states of the device's own data.
const setLayout = "2006-01-02T150405.000Z"

// numberSets stores the numbers before any set is converted, so that an interrupted conversion finds its state again.
func (d *Dir) numberSets() error {
	entries, err := os.ReadDir(d.path(setsName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	numbers := map[string]uint64{}
	for _, entry := range entries {
		if _, err := time.Parse(setLayout, entry.Name()); err != nil {
			continue
		}
		if numbers[entry.Name()] = d.Marks.KeptSets[entry.Name()]; numbers[entry.Name()] == 0 {
			numbers[entry.Name()] = d.Ledger.NextNumber()
		}
	}
	if maps.Equal(numbers, d.Marks.KeptSets) {
		return nil
	}
	d.Marks.KeptSets = numbers
	return d.SaveMarks()
}

func (d *Dir) convertSet(ctx context.Context, name string, number uint64, lineage string) error {
	dir := filepath.Join(d.Path, setsName, name)
	if !d.States.HasState(number) {
		at, _ := time.Parse(setLayout, name) // numberSets has checked the name
		state := packstore.State{
			Summary: packstore.Summary{Number: number, Time: at, Reason: packstore.OwnData, Kept: true, Partial: true},
			Lineage: lineage, Folders: d.Layout.Dirs,
		}
		if err := d.insertSet(ctx, dir, state); err != nil {
			return err
		}
	}
	if !d.States.HasState(number) {
		return nil // the set has no file of the present folders
	}
	return d.removeConverted(ctx, dir, number)
}

// insertSet leaves out the directories, whose owners and modes were not kept.
func (d *Dir) insertSet(ctx context.Context, dir string, state packstore.State) error {
	set, err := openSet(dir, d.Layout)
	if err != nil {
		return err
	}
	defer set.Close()
	files := map[string]*tree.Entry{}
	var size int64
	err = set.WalkAll(ctx, func(p string, e *tree.Entry) error {
		if e.Kind != tree.Dir {
			files[p] = e
			size += e.Size
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		return err
	}
	if err := d.admit(size, 1, d.Room()+d.Spare); err != nil {
		return err
	}
	blocks := &setBlocks{key: tree.KeyOf(state.Lineage), reader: tree.BlockReader{Folders: set}, places: map[uint64]setPlace{}}
	defer blocks.reader.Close()
	index := new(tree.Index)
	for p, e := range files {
		if err := set.HashFile(ctx, blocks.key, p, e); err != nil {
			return err
		}
		index.Set(p, e)
		for n, hash := range e.Blocks() {
			blocks.places[hash] = setPlace{p, n, e.Size}
		}
	}
	return d.States.Insert(ctx, state, index, blocks, d.Room()+d.Spare)
}

func openSet(dir string, layout tree.Layout) (*tree.Folders, error) {
	layout.Dirs = slices.Clone(layout.Dirs)
	for i, folder := range layout.Dirs {
		kept, err := safepath.MakeDir(filepath.Join(dir, folder), 0o700) // a program's user may own parts of the set
		if err != nil {
			return nil, err
		}
		layout.Dirs[i] = kept.Name()
		_ = kept.Close()
	}
	return tree.Open(layout)
}

// setBlocks finds the blocks of a set by their hashes.
type setBlocks struct {
	key    tree.Key
	reader tree.BlockReader
	places map[uint64]setPlace
}

// setPlace names block n of a file with this size.
type setPlace struct {
	path    string
	n, size int64
}

func (s *setBlocks) Has(hash uint64) bool { return s.places[hash].path != "" }

func (s *setBlocks) Get(hash uint64, b *tree.Block) bool {
	at := s.places[hash]
	return s.Has(hash) && s.reader.Read(at.path, at.n, at.size, b) == nil && s.key.Hash(b) == hash
}

// removeConverted removes only the files that the new state has. Excluded files, and those of a folder that the service no
// longer has, exist nowhere else.
func (d *Dir) removeConverted(ctx context.Context, dir string, number uint64) error {
	state, err := d.States.OpenSnapshot(ctx, number)
	if err != nil {
		return err
	}
	defer state.Close()
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for p, e := range state.CompleteFiles.All() {
		if e.Kind == tree.Dir {
			continue
		}
		if err := root.Remove(strings.TrimPrefix(state.Abs(p), "/")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	// What is not empty, or cannot be read, stays.
	var dirs []string
	_ = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			dirs = append(dirs, name)
		}
		return nil
	})
	for _, name := range slices.Backward(dirs) {
		_ = root.Remove(name)
	}
	_ = os.Remove(dir)
	return nil
}
