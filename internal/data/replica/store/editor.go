package store

import "github.com/edgeraft/edgeraft/internal/data/replica/tree"

// editor carries operations out in an index. The entry of the last one gets there with the next path, or
// with end.
type editor struct {
	index *tree.Index
	path  string
	entry *tree.Entry
}

// open returns the entry at a path for a change.
func (d *editor) open(p string) *tree.Entry {
	if d.entry == nil || d.path != p {
		d.end()
		d.path = p
		d.entry = d.index.Get(p).Clone()
	}
	return d.entry
}

// apply returns the entry of a Put or a Write, whose hashes the caller may set.
func (d *editor) apply(op tree.Op) *tree.Entry {
	e := d.open(op.Path)
	switch op.Verb {
	case tree.Put:
		e.Put(op.Meta)
	case tree.Remove:
		d.entry = nil
		d.index.Set(op.Path, nil)
	case tree.Move:
		d.entry = nil
		d.index.Set(op.Path, d.index.Get(op.From))
		d.index.Set(op.From, nil)
	}
	return e
}

func (d *editor) end() {
	if d.entry != nil {
		d.index.Set(d.path, d.entry)
		d.entry = nil
	}
}
