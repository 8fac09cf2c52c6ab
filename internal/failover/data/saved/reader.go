package saved

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// SnapshotReader gives access to a saved state. The caller must close it.
type SnapshotReader struct {
	*history.Snapshot
	keeper *Keeper
	set    *tree.Folders // of format 1, or nil
}

// OpenSnapshot opens a saved state. It changes no file of the folders.
func (k *Keeper) OpenSnapshot(ctx context.Context, number uint64) (*SnapshotReader, error) {
	older := k.older.List()
	if i := slices.IndexFunc(older, func(state history.State) bool { return state.Number == number }); i >= 0 {
		reader, _, err := k.readOlder(ctx, older[i])
		return reader, err
	}
	snapshot, err := k.history.Read(ctx, number, k.lender())
	if err != nil {
		return nil, err
	}
	if snapshot.Worse { // others probably lack that file too
		k.reviewSoon()
	}
	if len(snapshot.LostPieces) > 0 {
		k.addMissingDirs(snapshot.Index)
	}
	return &SnapshotReader{Snapshot: snapshot, keeper: k}, nil
}

func (k *Keeper) lender() history.Lender {
	index := k.host.Content().Index
	return history.Lender{Folders: k.config.Folders, Index: index, Lent: lentFiles(index, k.limits().Copy), Trash: k.trash}
}

// Dirs returns the present folders, or those of the state if it does not fit them. A state names its folders by their
// places in the list, so only folders at the end may be new.
func (r *SnapshotReader) Dirs() (dirs []string, fits bool) {
	present := r.keeper.config.Layout.Dirs
	same := func(a, b string) bool { return slices.Equal([]rune(path.Base(a)), []rune(path.Base(b))) } // as JSON stores them
	if n := len(r.Folders); n > len(present) || !slices.EqualFunc(r.Folders, present[:n], same) {
		return r.Folders, false
	}
	return present, true
}

// Read fills b with block n of a file.
func (r *SnapshotReader) Read(name string, n int64, b *tree.Block) error {
	k := r.keeper
	k.upkeep.used = time.Now()
	err := r.Snapshot.Read(name, n, b)
	if !errors.Is(err, history.ErrMissingBlock) {
		return err
	}
	if f, damaged := r.DamagedTrash(name, n); damaged {
		k.host.Damaged(k.trash.Abs(f))
		k.upkeep.damaged = true
	}
	if damage := k.host.Suspect(name, n); damage != nil {
		return fmt.Errorf("%w: %w", err, damage)
	}
	return err
}

// Close closes the files.
func (r *SnapshotReader) Close() {
	r.Snapshot.Close()
	if r.set != nil {
		r.set.Close()
	}
}

// LackError is the refusal to restore a state that is not whole.
type LackError struct{ File string }

func (e LackError) Error() string {
	return fmt.Sprintf("the state has lost a part of %s; `data export` saves its other files, and `data list` shows the states of other devices", e.File)
}

func (LackError) Unwrap() error { return history.ErrMissingBlock }

// Restorable returns the reason why the state cannot take the place of the folders, or nil.
func (r *SnapshotReader) Restorable() error {
	if r.Lacks != "" {
		return LackError{r.Lacks}
	}
	if dirs, fits := r.Dirs(); !fits {
		return fmt.Errorf("the state has other folders than the service has now: %s; `data export` saves its files", strings.Join(dirs, ", "))
	}
	for name := range r.Index.Paths() {
		if !r.keeper.config.Folders.Covers(name) || (!tree.IsRoot(name) && !r.Index.Get(path.Dir(name)).Is(tree.Dir)) {
			return fmt.Errorf("%.80q has no place in the present folders", name)
		}
	}
	return tree.CheckSize(r.Index.Len(), r.Index.Size())
}

// Keyed returns the Index with the key of an ID.
func (r *SnapshotReader) Keyed(ctx context.Context, id string) (*tree.Index, error) {
	if r.Lineage == tree.Lineage(id) {
		return r.Index, nil
	}
	index := new(tree.Index)
	key := tree.KeyOf(id)
	var block tree.Block
	for _, name := range r.Index.SortedPaths() {
		state := r.Index.Get(name)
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
