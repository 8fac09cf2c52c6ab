package tree

import (
	"iter"
	"maps"
	"time"

	"github.com/dchest/siphash"
)

// Sums stands for a state of the folders. Each field is a sum over all entries.
type Sums struct {
	// Outline covers names, kinds, modes, sizes and times, so a walk can check it without reading a file.
	Outline uint64 `json:"outline"`
	Content uint64 `json:"content"`
	// Owners is apart, because a device may store owners in another way than it got them. It also
	// covers what Meta.Plain leaves out, so that a stored Outline is valid whichever release has stored it.
	Owners uint64 `json:"owners"`
}

// HashText returns an unkeyed hash.
func HashText(text string) uint64 { return siphash.Hash(0, 0, []byte(text)) }

// SumsOf returns the share of one entry.
func SumsOf(path string, e *Entry) Sums {
	outline := e.Plain()
	outline.Owner = ""
	outline.ModTime = time.Unix(0, e.ModTime).Unix() // some file systems store no more
	place := HashText(path)
	return Sums{
		Outline: siphash.Hash(place, 0, outline.append(make([]byte, 0, 64))),
		Content: bind(place, e.Hashes.Sum()),
		Owners:  bind(place, e.accessHash()),
	}
}

// Index has the entries of one state. The zero value is empty. An entry must not change while it is in
// an Index.
type Index struct {
	entries map[string]*Entry
	sums    Sums
	size    int64
	used    int64
}

// Get returns the entry at a path, or nil.
func (x *Index) Get(path string) *Entry { return x.entries[path] }

// Set replaces the entry at a path. nil removes it.
func (x *Index) Set(path string, e *Entry) {
	if old := x.entries[path]; old != nil {
		x.count(path, old, -1)
		delete(x.entries, path)
	}
	if e == nil {
		return
	}
	if x.entries == nil {
		x.entries = map[string]*Entry{}
	}
	x.entries[path] = e
	x.count(path, e, 1)
}

func (x *Index) count(path string, e *Entry, sign int64) {
	share := SumsOf(path, e)
	x.sums.Outline += uint64(sign) * share.Outline
	x.sums.Content += uint64(sign) * share.Content
	x.sums.Owners += uint64(sign) * share.Owners
	x.size += sign * e.Size
	x.used += sign * e.Hashes.used
}

// Clone returns an Index with the same entries, which both share.
func (x *Index) Clone() *Index {
	c := *x
	c.entries = maps.Clone(x.entries)
	return &c
}

// All yields the entries in no order.
func (x *Index) All() iter.Seq2[string, *Entry] { return maps.All(x.entries) }

// Len returns the number of entries.
func (x *Index) Len() int { return len(x.entries) }

// Sums returns the sums of all entries.
func (x *Index) Sums() Sums { return x.sums }

// Size returns the sum of the sizes of all files.
func (x *Index) Size() int64 { return x.size }

// Used returns the bytes that a copy takes on a disk, where blocks of zeros are holes.
func (x *Index) Used() int64 { return x.used * BlockSize }
