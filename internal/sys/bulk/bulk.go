// Package bulk recycles the buffers in which a copy of data travels. The heaps of agents and wrappers are small, so
// a new buffer for each call would start a garbage collection every few calls.
//
// A buffer has one owner at a time, who may Put it or leave it to the garbage collector. The collector also frees
// the buffers that nobody takes again, so an idle process keeps none.
package bulk

import "sync"

const (
	// Buffers outside of these sizes are not recycled. The largest one holds a relayed call with its headers.
	minBytes = 32 << 10
	maxBytes = 320 << 10
	// slack lets a buffer serve a slightly longer call, also after its owners have cut off their headers.
	slack = 16 << 10
)

var free sync.Pool // of *[]byte

// Get returns a buffer of this length with arbitrary content. Its capacity is at most twice as large, so a
// limit that counts lengths still bounds the memory.
func Get(length int) []byte {
	if length < minBytes || length+slack > maxBytes {
		return make([]byte, length)
	}
	if b, ok := free.Get().(*[]byte); ok && length <= cap(*b) && cap(*b) <= 2*length {
		return (*b)[:length]
	}
	return make([]byte, length, length+slack)
}

// Put gives up a buffer, from its start to its capacity. Nobody may use these bytes afterwards.
func Put(b []byte) {
	if cap(b) >= minBytes && cap(b) <= maxBytes {
		free.Put(new(b))
	}
}
