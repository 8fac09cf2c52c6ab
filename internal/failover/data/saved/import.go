package saved

import (
	"cmp"
	"crypto/rand"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Import is a state that arrives from an archive. It becomes a kept state.
type Import struct {
	states *States
	state  packstore.State
	edit   tree.Editor
	budget tree.Budget
	// last is the path of the last operation.
	last string
}

// BeginImport begins an import, and interrupts any unfinished one. The caller must call Close.
func (st *States) BeginImport() *Import {
	state := packstore.State{
		Summary: packstore.Summary{Time: time.Now(), Reason: packstore.Imported, Kept: true},
		Lineage: cmp.Or(st.host.Content().Lineage, rand.Text()), Folders: st.config.Layout.Dirs,
	}
	i := &Import{states: st, state: state, edit: tree.Editor{Index: new(tree.Index)}}
	st.importing = i
	return i
}

// Add takes the next operations: a Put for each entry, and writes of whole blocks. A later entry replaces an earlier
// one with the same path.
func (i *Import) Add(ops []tree.Op) error {
	st := i.states
	if st.importing != i {
		return errors.New("the import was interrupted")
	}
	if st.host.Room() <= 0 {
		return ErrFull
	}
	defer i.edit.End()
	key := tree.KeyOf(i.state.Lineage)
	var block tree.Block
	for _, op := range ops {
		if op.Verb > tree.Write || op.Offset%tree.BlockSize != 0 || !st.config.Folders.Covers(op.Path) {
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
			if err := st.packs.Add(hash, &block); err != nil {
				return err
			}
		}
	}
	return tree.CheckSize(i.edit.Index.Len(), i.edit.Index.Size())
}

// Finish saves the state, and returns its number.
func (i *Import) Finish() (uint64, error) {
	i.states.addMissingDirs(i.edit.Index)
	return i.states.save(i.state, i.edit.Index, nil)
}

// Close ends the import. The next Maintain frees the blocks of an import that was not finished.
func (i *Import) Close() {
	// After an error the unflushed blocks are gone, which is all that Close needs.
	_ = i.states.packs.Flush()
	i.states.importing = nil
	i.states.ledger.cleanSoon()
}

// addMissingDirs completes a state that names only its files. A directory gets the owner and the mode of the present
// directory at its path, or else those of its parent.
func (st *States) addMissingDirs(index *tree.Index) {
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
		if st.config.Folders.Covers(p) {
			// A directory that cannot be read is treated like a missing one.
			model, _ = st.config.Folders.Stat(p)
		}
		if !model.Is(tree.Dir) {
			model = cmp.Or(index.Get(path.Dir(p)), &tree.Entry{Meta: tree.Meta{Kind: tree.Dir, Mode: 0o700}})
		}
		index.Set(p, &tree.Entry{Meta: model.Meta})
	}
}
