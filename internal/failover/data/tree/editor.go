package tree

// Editor carries operations out in an index. The entry of the last one gets there with the next path, or
// with End.
type Editor struct {
	Index *Index
	path  string
	entry *Entry
}

// Open returns the entry at a path for a change.
func (d *Editor) Open(p string) *Entry {
	if d.entry == nil || d.path != p {
		d.End()
		d.path = p
		d.entry = d.Index.Get(p).Clone()
	}
	return d.entry
}

// Apply returns the entry of a Put or a Write, whose hashes the caller may set.
func (d *Editor) Apply(op Op) *Entry {
	e := d.Open(op.Path)
	switch op.Verb {
	case Put:
		e.Put(op.Meta)
	case Remove:
		d.entry = nil
		d.Index.Set(op.Path, nil)
	case Move:
		d.entry = nil
		d.Index.Set(op.Path, d.Index.Get(op.From))
		d.Index.Set(op.From, nil)
	}
	return e
}

// End puts the last entry into the index.
func (d *Editor) End() {
	if d.entry != nil {
		d.Index.Set(d.path, d.entry)
		d.entry = nil
	}
}
