package tree

import (
	"cmp"
	"hash/maphash"
	"iter"
	"path"
	"slices"
	"strings"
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

// SameFiles ignores the owners, which a device may store in another way than it got them.
func (s Sums) SameFiles(other Sums) bool {
	return s.Outline == other.Outline && s.Content == other.Content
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

// shardCount keeps a shard of the largest Index small enough to be copied for one change.
const shardCount = 256

var shardSeed = maphash.MakeSeed()

// Index has the entries of one state. The zero value is empty. An entry must not change after it was set.
//
// Clones share the shards that neither has changed. So a clone, and its comparison with the original, cost
// what has changed since.
type Index struct {
	shards [][]record // nil or shardCount, each in the order of the paths
	owned  [shardCount]bool
	length int
	sums   Sums
	size   int64
	used   int64
}

func (x *Index) shard(i int) []record {
	if x.shards == nil {
		return nil
	}
	return x.shards[i]
}

// find returns the place of a path, and its record if it has one.
func (x *Index) find(path string) (shard, at int, found record) {
	shard = int(maphash.String(shardSeed, path) % shardCount)
	records := x.shard(shard)
	at, exists := slices.BinarySearchFunc(records, path, func(r record, path string) int { return strings.Compare(r.path(), path) })
	if exists {
		found = records[at]
	}
	return shard, at, found
}

// Get returns the entry at a path, or nil. The caller must not change it.
func (x *Index) Get(path string) *Entry {
	_, _, r := x.find(path)
	return r.entry()
}

// Set replaces the entry at a path. nil removes it.
func (x *Index) Set(path string, e *Entry) { x.replace(path, recordOf(path, e), e) }

// Share is Set with the entry of another Index. One copy in memory then serves both.
func (x *Index) Share(path string, other *Index) {
	_, _, r := other.find(path)
	x.replace(path, r, r.entry())
}

func (x *Index) replace(path string, r record, e *Entry) {
	shard, at, old := x.find(path)
	if old == r {
		return
	}
	if x.shards == nil {
		x.shards = make([][]record, shardCount)
	}
	records := x.shards[shard]
	if !x.owned[shard] {
		records = slices.Clone(records)
		x.owned[shard] = true
	}
	if old.exists() {
		x.count(path, old.entry(), -1)
	}
	switch {
	case e == nil:
		records = slices.Delete(records, at, at+1)
	case old.exists():
		records[at] = r
	default:
		records = slices.Insert(withRoom(records), at, r)
	}
	if e != nil {
		x.count(path, e, 1)
	}
	x.shards[shard] = records
}

// withRoom grows a full shard by an eighth, where append would double it.
func withRoom(records []record) []record {
	if len(records) < cap(records) {
		return records
	}
	return append(make([]record, 0, len(records)+len(records)/8+1), records...)
}

func (x *Index) count(path string, e *Entry, sign int64) {
	share := SumsOf(path, e)
	x.sums.Outline += uint64(sign) * share.Outline
	x.sums.Content += uint64(sign) * share.Content
	x.sums.Owners += uint64(sign) * share.Owners
	x.length += int(sign)
	x.size += sign * e.Size
	x.used += sign * e.Hashes.used
}

// Clone returns an Index with the same entries. It must not run beside a change or another Clone of x.
func (x *Index) Clone() *Index {
	clear(x.owned[:])
	c := *x
	c.shards = slices.Clone(x.shards)
	return &c
}

func (x *Index) records(yield func(record) bool) {
	for _, records := range x.shards {
		for _, r := range records {
			if !yield(r) {
				return
			}
		}
	}
}

// All yields the entries in no order. The Index must not change meanwhile.
func (x *Index) All() iter.Seq2[string, *Entry] {
	return func(yield func(string, *Entry) bool) {
		x.records(func(r record) bool { return yield(r.path(), r.entry()) })
	}
}

// Paths is All without the cost of the entries.
func (x *Index) Paths() iter.Seq[string] {
	return func(yield func(string) bool) {
		x.records(func(r record) bool { return yield(r.path()) })
	}
}

// SortedPaths returns the paths of all entries in order.
func (x *Index) SortedPaths() []string {
	paths := slices.AppendSeq(make([]string, 0, x.Len()), x.Paths())
	slices.Sort(paths)
	return paths
}

// Inodes is All with only the inode of each entry.
func (x *Index) Inodes() iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		x.records(func(r record) bool { return yield(r.path(), r.inode()) })
	}
}

// Changed returns the paths whose entries may differ between two indexes, if only by their stamps, in no order.
func (x *Index) Changed(other *Index) []string {
	paths := make([]string, 0, max(x.length-other.length, other.length-x.length))
	for i := range shardCount {
		a := x.shard(i)
		b := other.shard(i)
		if len(a) > 0 && len(a) == len(b) && &a[0] == &b[0] {
			continue
		}
		for len(a)+len(b) > 0 {
			switch {
			case len(b) == 0 || (len(a) > 0 && a[0].path() < b[0].path()):
				paths = append(paths, a[0].path())
				a = a[1:]
			case len(a) == 0 || b[0].path() < a[0].path():
				paths = append(paths, b[0].path())
				b = b[1:]
			default:
				if a[0] != b[0] {
					paths = append(paths, b[0].path())
				}
				a = a[1:]
				b = b[1:]
			}
		}
	}
	return paths
}

// Differing returns the sorted paths whose entries are not Equal.
func (x *Index) Differing(other *Index) []string {
	paths := slices.DeleteFunc(x.Changed(other), func(p string) bool { return x.Get(p).Equal(other.Get(p)) })
	slices.Sort(paths)
	return paths
}

// Len returns the number of entries.
func (x *Index) Len() int { return x.length }

// Sums returns the sums of all entries.
func (x *Index) Sums() Sums { return x.sums }

// Size returns the sum of the sizes of all files.
func (x *Index) Size() int64 { return x.size }

// Used returns the bytes that a copy takes on a disk, where blocks of zeros are holes.
func (x *Index) Used() int64 { return x.used * BlockSize }

// BelowFile reports whether one of the paths above p is a file or a link.
func (x *Index) BelowFile(p string) bool {
	for !IsRoot(p) {
		p = path.Dir(p)
		if e := x.Get(p); e != nil {
			return e.Kind != Dir
		}
	}
	return false
}

// NewestFiles returns the files that have changed last, without those that do not fit into the budget.
func (x *Index) NewestFiles(budget int64) (paths []string) {
	type file struct {
		path          string
		modTime, size int64
	}
	all := make([]file, 0, x.Len())
	for p, e := range x.All() {
		if e.Size > 0 && e.Used() <= budget {
			all = append(all, file{p, e.ModTime, e.Used()})
		}
	}
	slices.SortFunc(all, func(a, b file) int { return cmp.Or(cmp.Compare(b.modTime, a.modTime), cmp.Compare(a.path, b.path)) })
	for _, f := range all {
		if f.size <= budget {
			budget -= f.size
			paths = append(paths, f.path)
		}
	}
	return paths
}
