package kv

import (
	"iter"
	"slices"
	"sort"
)

// chunkKeys limits the memory that one insertion moves: 512 string headers are 8 KiB.
const chunkKeys = 512

// order is a sorted set of keys. Each chunk is sorted and has 1 to chunkKeys keys.
type order struct {
	chunks [][]string
}

// locate returns the chunk and the position of key, or the place to insert it, and whether the set
// has the key.
func (o *order) locate(key string) (chunk, pos int, found bool) {
	after := sort.Search(len(o.chunks), func(i int) bool { return o.chunks[i][0] > key })
	chunk = max(after-1, 0)
	if chunk < len(o.chunks) { // otherwise the set is empty
		pos, found = slices.BinarySearch(o.chunks[chunk], key)
	}
	return chunk, pos, found
}

// insert adds key to the set.
func (o *order) insert(key string) {
	c, pos, found := o.locate(key)
	if found {
		return
	}
	if c == len(o.chunks) {
		o.chunks = append(o.chunks, []string{key})
		return
	}
	keys := slices.Insert(o.chunks[c], pos, key)
	o.chunks[c] = keys
	if len(keys) > chunkKeys {
		half := len(keys) / 2
		o.chunks = slices.Insert(o.chunks, c+1, slices.Clone(keys[half:]))
		clear(keys[half:]) // releases the memory of the strings
		o.chunks[c] = keys[:half]
	}
}

// remove deletes key from the set.
func (o *order) remove(key string) {
	c, pos, found := o.locate(key)
	if !found {
		return
	}
	o.chunks[c] = slices.Delete(o.chunks[c], pos, pos+1)
	if len(o.chunks[c]) == 0 {
		o.chunks = slices.Delete(o.chunks, c, c+1)
	}
}

// from returns the keys from start on, in order of bytes.
func (o *order) from(start string) iter.Seq[string] {
	return func(yield func(string) bool) {
		c, pos, _ := o.locate(start)
		for ; c < len(o.chunks); c, pos = c+1, 0 {
			for _, key := range o.chunks[c][pos:] {
				if !yield(key) {
					return
				}
			}
		}
	}
}

// first returns the first key from start on.
func (o *order) first(start string) (key string, ok bool) {
	for key := range o.from(start) {
		return key, true
	}
	return "", false
}

// unionFrom is from for the keys of two sets.
func (o *order) unionFrom(other *order, start string) iter.Seq[string] {
	return func(yield func(string) bool) {
		extra, ok := other.first(start)
		for key := range o.from(start) {
			for ; ok && extra <= key; extra, ok = other.first(successor(extra)) {
				if extra < key && !yield(extra) {
					return
				}
			}
			if !yield(key) {
				return
			}
		}
		if ok {
			other.from(extra)(yield)
		}
	}
}

// before returns the number of keys that sort before key.
func (o *order) before(key string) int {
	c, n, _ := o.locate(key)
	for _, chunk := range o.chunks[:c] {
		n += len(chunk)
	}
	return n
}
