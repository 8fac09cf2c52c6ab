package store

import (
	"cmp"
	"crypto/rand"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// Import is a state that arrives from outside. It becomes a kept state.
type Import struct {
	store *Store
	state history.State
	edit  tree.Editor
	last  string // the path of the last operation
}

// BeginImport replaces an unfinished import. The caller must call Close.
func (s *Store) BeginImport() *Import {
	i := &Import{store: s, state: s.newState(Imported), edit: tree.Editor{Index: new(tree.Index)}}
	i.state.Time = i.state.Made
	i.state.Kept = true
	i.state.Lineage = tree.Lineage(cmp.Or(s.state.ID, rand.Text()))
	s.importing = i
	return i
}

// Add takes the next operations: a Put for each entry, and whole blocks. A later entry replaces an earlier one.
func (i *Import) Add(s *Store, ops []tree.Op) error {
	if s.importing != i {
		return errors.New("the import was interrupted")
	}
	if s.room() <= 0 {
		return ErrFull
	}
	defer i.edit.End()
	key := tree.KeyOf(i.state.Lineage)
	var block tree.Block
	for _, op := range ops {
		if op.Verb > tree.Write || op.Offset%tree.BlockSize != 0 || !s.folders.Covers(op.Path) {
			return tree.ErrMalformed
		}
		e := i.edit.Open(op.Path)
		if op.Path != i.last || e.Meta != op.Meta {
			i.last = op.Path
			*e = tree.Entry{Meta: op.Meta}
			if err := s.budget.Take(e); err != nil {
				return err
			}
		}
		if op.Verb == tree.Write {
			clear(block[copy(block[:], op.Data):])
			hash := key.Hash(&block)
			e.Hashes.Set(op.Offset/tree.BlockSize, hash)
			if err := s.history.Add(hash, &block); err != nil {
				return err
			}
		}
	}
	return tree.CheckSize(i.edit.Index.Len(), i.edit.Index.Size())
}

// Finish returns the number of the new state.
func (i *Import) Finish() (uint64, error) {
	i.store.addMissingDirs(i.edit.Index)
	return i.store.save(i.state, i.edit.Index, nil)
}

// Close has the next Expire remove what is unfinished.
func (i *Import) Close() {
	_ = i.store.history.Flush() // after an error it is gone already
	i.store.importing = nil
	i.store.state.Cleaned = -cleanEvery
}

// addMissingDirs completes a state that names only its files. A directory gets the owner and the mode of the
// present one, or else of its parent.
func (s *Store) addMissingDirs(index *tree.Index) {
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
		if s.folders.Covers(p) {
			model, _ = s.folders.Stat(p) // after an error it is like a missing one
		}
		if !model.Is(tree.Dir) {
			model = cmp.Or(index.Get(path.Dir(p)), &tree.Entry{Meta: tree.Meta{Kind: tree.Dir, Mode: 0o700}})
		}
		index.Set(p, &tree.Entry{Meta: model.Meta})
	}
}
