package saved

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// SnapshotReader gives access to a saved state. The caller must close it.
type SnapshotReader struct {
	*packstore.Snapshot
	states *States
}

// OpenSnapshot opens a saved state. It changes no file of the folders.
func (st *States) OpenSnapshot(ctx context.Context, number uint64) (*SnapshotReader, error) {
	snapshot, err := st.packs.Read(ctx, number, st.lender())
	if err != nil {
		return nil, err
	}
	// Other states probably lack the same file.
	if snapshot.NewlyIncomplete {
		st.reviewSoon()
	}
	if len(snapshot.LostPieces) > 0 {
		st.addMissingDirs(snapshot.CompleteFiles)
	}
	return &SnapshotReader{Snapshot: snapshot, states: st}, nil
}

func (st *States) lender() packstore.Lender {
	index := st.host.Content().Index
	return packstore.Lender{Folders: st.config.Folders, Index: index, Lent: lentFiles(index, st.limits().Copy), Trash: st.trash}
}

// Dirs returns the present folders if the state fits them, and otherwise the state's own folders. A state names its
// folders by their places in the list, so it fits only if any new folders are at the end.
func (r *SnapshotReader) Dirs() (dirs []string, fits bool) {
	present := r.states.config.Layout.Dirs
	// The names are compared as JSON stores them, which replaces each byte that is not UTF-8.
	same := func(a, b string) bool { return slices.Equal([]rune(path.Base(a)), []rune(path.Base(b))) }
	if n := len(r.Folders); n > len(present) || !slices.EqualFunc(r.Folders, present[:n], same) {
		return r.Folders, false
	}
	return present, true
}

// Read fills b with block n of a file.
func (r *SnapshotReader) Read(name string, n int64, b *tree.Block) error {
	st := r.states
	st.upkeep.used = time.Now()
	err := r.Snapshot.Read(name, n, b)
	if !errors.Is(err, packstore.ErrMissingBlock) {
		return err
	}
	if f, damaged := r.DamagedTrash(name, n); damaged {
		st.host.Damaged(st.trash.Abs(f))
		st.upkeep.damaged = true
	}
	if damage := st.host.Suspect(name, n); damage != nil {
		return fmt.Errorf("%w: %w", err, damage)
	}
	return err
}

// LackError is the refusal to restore a state that is not whole.
type LackError struct{ File string }

func (e LackError) Error() string {
	return fmt.Sprintf("the state has lost a part of %s; `data export` saves its other files, and `data list` shows the states of other devices", e.File)
}

func (LackError) Unwrap() error { return packstore.ErrMissingBlock }

// Restorable returns the reason why the state cannot take the place of the folders, or nil.
func (r *SnapshotReader) Restorable() error {
	if r.Lacks != "" {
		return LackError{r.Lacks}
	}
	if dirs, fits := r.Dirs(); !fits {
		return fmt.Errorf("the state has other folders than the service has now: %s; `data export` saves its files", strings.Join(dirs, ", "))
	}
	for name := range r.CompleteFiles.Paths() {
		if !r.states.config.Folders.Covers(name) || (!tree.IsRoot(name) && !r.CompleteFiles.Get(path.Dir(name)).Is(tree.Dir)) {
			return fmt.Errorf("%.80q has no place in the present folders", name)
		}
	}
	return tree.CheckSize(r.CompleteFiles.Len(), r.CompleteFiles.Size())
}

// Keyed returns CompleteFiles with hashes under the key of an ID. For another lineage, it has to read all blocks.
func (r *SnapshotReader) Keyed(ctx context.Context, id string) (*tree.Index, error) {
	if r.Lineage == tree.Lineage(id) {
		return r.CompleteFiles, nil
	}
	index := new(tree.Index)
	key := tree.KeyOf(id)
	var block tree.Block
	for _, name := range r.CompleteFiles.SortedPaths() {
		state := r.CompleteFiles.Get(name)
		e := &tree.Entry{Meta: state.Meta}
		for n := range state.Blocks() {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			if err := r.Read(name, n, &block); err != nil {
				return nil, err
			}
			e.Hashes.Set(n, key.Hash(&block))
		}
		index.Set(name, e)
	}
	return index, nil
}
