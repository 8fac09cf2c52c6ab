package saved

import (
	"cmp"
	"crypto/rand"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Import is a state that arrives from outside. It becomes a kept state.
type Import struct {
	keeper *Keeper
	state  history.State
	edit   tree.Editor
	budget tree.Budget
	last   string // the path of the last operation
}

// BeginImport replaces an unfinished import. The caller must call Close.
func (k *Keeper) BeginImport() *Import {
	state := history.State{
		Summary: history.Summary{Time: time.Now(), Reason: history.Imported, Kept: true},
		Lineage: cmp.Or(k.host.Content().Lineage, rand.Text()), Folders: k.config.Layout.Dirs,
	}
	i := &Import{keeper: k, state: state, edit: tree.Editor{Index: new(tree.Index)}}
	k.importing = i
	return i
}

// Add takes the next operations: a Put for each entry, and whole blocks. A later entry replaces an earlier one.
func (i *Import) Add(ops []tree.Op) error {
	k := i.keeper
	if k.importing != i {
		return errors.New("the import was interrupted")
	}
	if k.host.Room() <= 0 {
		return ErrFull
	}
	defer i.edit.End()
	key := tree.KeyOf(i.state.Lineage)
	var block tree.Block
	for _, op := range ops {
		if op.Verb > tree.Write || op.Offset%tree.BlockSize != 0 || !k.config.Folders.Covers(op.Path) {
			return tree.ErrMalformed
		}
		e := i.edit.Open(op.Path)
		if op.Path != i.last || e.Meta != op.Meta {
			i.last = op.Path
			*e = tree.Entry{Meta: op.Meta}
			if err := i.budget.Take(e); err != nil {
				return err
			}
		}
		if op.Verb == tree.Write {
			clear(block[copy(block[:], op.Data):])
			hash := key.Hash(&block)
			e.Hashes.Set(op.Offset/tree.BlockSize, hash)
			if err := k.history.Add(hash, &block); err != nil {
				return err
			}
		}
	}
	return tree.CheckSize(i.edit.Index.Len(), i.edit.Index.Size())
}

// Finish returns the number of the new state.
func (i *Import) Finish() (uint64, error) {
	i.keeper.addMissingDirs(i.edit.Index)
	return i.keeper.save(i.state, i.edit.Index, nil)
}

// Close has the next Expire remove what is unfinished.
func (i *Import) Close() {
	_ = i.keeper.history.Flush() // after an error it is gone already
	i.keeper.importing = nil
	i.keeper.ledger.cleanSoon()
}

// addMissingDirs completes a state that names only its files. A directory gets the owner and the mode of the
// present one, or else of its parent.
func (k *Keeper) addMissingDirs(index *tree.Index) {
	missing := map[string]bool{}
	for p := range index.Paths() {
		for !tree.IsRoot(p) {
			if p = path.Dir(p); index.Get(p) == nil {
				missing[p] = true
			}
		}
	}
	for _, p := range slices.Sorted(maps.Keys(missing)) {
		var model *tree.Entry
		if k.config.Folders.Covers(p) {
			model, _ = k.config.Folders.Stat(p) // after an error it is like a missing one
		}
		if !model.Is(tree.Dir) {
			model = cmp.Or(index.Get(path.Dir(p)), &tree.Entry{Meta: tree.Meta{Kind: tree.Dir, Mode: 0o700}})
		}
		index.Set(p, &tree.Entry{Meta: model.Meta})
	}
}
