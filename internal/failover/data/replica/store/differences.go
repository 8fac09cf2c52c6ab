package store

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// differences emits the operations that lead from one state to another. fill emits a block of the second.
// With overlay, what only the first state has remains.
func differences(from, to *tree.Index, overlay bool, emit func(tree.Op) error, fill func(p string, e *tree.Entry, n int64) error) error {
	removed := map[string]bool{}
	differing := from.Differing(to)
	for _, p := range differing {
		if old, e := from.Get(p), to.Get(p); old != nil && !e.Is(old.Kind) && (!overlay || e != nil) {
			removed[p] = true
		}
	}
	var paths []string
	for _, p := range differing {
		if from.Get(p) != nil && (removed[p] || tree.Below(p, removed) || (overlay && to.Get(p) == nil && hasRelative(to, p))) {
			paths = append(paths, p)
		}
	}
	for _, p := range slices.Backward(paths) {
		removed[p] = true
		if err := emit(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
			return err
		}
	}
	for _, p := range differing {
		e := to.Get(p)
		old := from.Get(p)
		if removed[p] {
			old = nil
		}
		if e == nil || (overlay && old.Is(tree.Dir)) {
			continue
		}
		if err := emit(tree.Op{Verb: tree.Put, Path: p, Meta: e.Meta}); err != nil {
			return err
		}
		has := old.Clone()
		has.Put(e.Meta)
		for n := range e.Hashes.Differing(&has.Hashes, tree.Blocks(e.Size)) {
			if err := fill(p, e, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasRelative reports whether p is a WAL or a journal that would not fit the database in an index.
func hasRelative(index *tree.Index, p string) bool {
	return isCompanion(p) && slices.ContainsFunc(family(p), func(relative string) bool { return index.Get(relative).Is(tree.File) })
}
