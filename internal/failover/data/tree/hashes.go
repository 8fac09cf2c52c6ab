package tree

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/dchest/siphash"
	"golang.org/x/sys/unix"
)

const (
	// BlockSize is the unit in which files are compared and sent.
	BlockSize = 4096
	// SegmentBlocks is the number of blocks whose hashes share one sum.
	SegmentBlocks = 512
	// Zero is the hash of a block of zeros, so that holes cost nothing.
	Zero = uint64(0)
	// Unknown is the hash of no block.
	Unknown = uint64(1)
)

// Block is a block of a file. The last one is filled up with zeros.
type Block [BlockSize]byte

var zeros Block

// Blocks returns the number of blocks of a file.
func Blocks(size int64) int64 { return (size + BlockSize - 1) / BlockSize }

// Within returns the part of block n that belongs to a file of this size.
func (b *Block) Within(n, size int64) []byte { return b[:max(0, min(BlockSize, size-n*BlockSize))] }

// Read fills b with block n of a file of this size.
func (b *Block) Read(r io.ReaderAt, n, size int64) error {
	return readPadded(r, b[:], n*BlockSize, size)
}

func readPadded(r io.ReaderAt, b []byte, at, size int64) error {
	got, err := r.ReadAt(b[:max(0, min(int64(len(b)), size-at))], at)
	clear(b[got:])
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Key keeps the clients of a service from making two blocks with the same hash.
type Key struct{ k0, k1 uint64 }

// Lineage returns the part of an ID of the data that outlasts a person's choice of a copy.
func Lineage(id string) string {
	lineage, _, _ := strings.Cut(id, ".")
	return lineage
}

// KeyOf derives the key from the random ID of the data. All IDs of one Lineage have the same key, so
// stored hashes stay valid.
func KeyOf(id string) Key {
	sum := sha256.Sum256([]byte(Lineage(id)))
	return Key{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
}

// Hash returns the hash of a block.
func (k Key) Hash(b *Block) uint64 {
	if bytes.Equal(b[:], zeros[:]) {
		return Zero
	}
	return max(siphash.Hash(k.k0, k.k1, b[:]), Unknown+1)
}

// HashBytes is Hash for anything but a block.
func (k Key) HashBytes(b []byte) uint64 { return max(siphash.Hash(k.k1, k.k0, b), Unknown+1) }

const readBlocks = 32

var readBuffers = sync.Pool{New: func() any { return new([readBlocks * BlockSize]byte) }}

// Rehash reads the blocks from first up to end, and updates their hashes in e. It adds those that have
// changed to the cache, which may be nil.
func (k Key) Rehash(ctx context.Context, e *Entry, r io.ReaderAt, first, end int64, cache *Cache) error {
	buffer := readBuffers.Get().(*[readBlocks * BlockSize]byte)
	defer readBuffers.Put(buffer)
	end = min(end, Blocks(e.Size))
	file, _ := r.(*os.File)
	mayBeHole := end-first > readBlocks
	for n := first; n < end && ctx.Err() == nil; {
		if mayBeHole && file != nil {
			data := min(nextData(file, n), end)
			e.Hashes.clear(n, data)
			n = data
		}
		part := buffer[:min(readBlocks, end-n)*BlockSize]
		if err := readPadded(r, part, n*BlockSize, e.Size); err != nil {
			return err
		}
		for b := range slices.Chunk(part, BlockSize) {
			if hash := k.Hash((*Block)(b)); hash != e.Hashes.At(n) {
				e.Hashes.Set(n, hash)
				cache.Add(hash, (*Block)(b))
			}
			n++
		}
		mayBeHole = n > 0 && e.Hashes.At(n-1) == Zero
	}
	return ctx.Err()
}

// SkipHole returns the first block from n on that has content in the entry, or may have some in its file.
func (e *Entry) SkipHole(file *os.File, n int64) int64 {
	if e.Hashes.At(n) != Zero {
		return n
	}
	data := nextData(file, n)
	for filled := range e.Hashes.Filled(n, data) {
		return filled
	}
	return data
}

// nextData returns the first block from n on that is no hole. Beyond the end of a file all are holes.
func nextData(file *os.File, n int64) int64 {
	at, err := file.Seek(n*BlockSize, unix.SEEK_DATA)
	switch {
	case errors.Is(err, unix.ENXIO):
		return Blocks(MaxBytes)
	case err != nil: // the read will tell
		return n
	}
	return at / BlockSize
}

// Hashes has the hash of each block of a file. Clones share the segments that neither has changed, so
// a version of a large file costs little more than its changes.
type Hashes struct {
	segments []segment
	sum      uint64
	used     int64 // blocks that are not Zero
}

type segment struct {
	hashes []uint64 // those beyond its end are Zero
	sum    uint64
	shared bool
}

// At returns the hash of block n.
func (h *Hashes) At(n int64) uint64 {
	if hashes := h.segment(n / SegmentBlocks).hashes; n%SegmentBlocks < int64(len(hashes)) {
		return hashes[n%SegmentBlocks]
	}
	return Zero
}

func (h *Hashes) segment(i int64) segment {
	if i < int64(len(h.segments)) {
		return h.segments[i]
	}
	return segment{}
}

// Set sets the hash of block n.
func (h *Hashes) Set(n int64, hash uint64) {
	old := h.At(n)
	switch {
	case old == hash:
		return
	case old == Zero:
		h.used++
	case hash == Zero:
		h.used--
	}
	h.segments = extended(h.segments, n/SegmentBlocks)
	s := &h.segments[n/SegmentBlocks]
	if s.shared {
		s.hashes = slices.Clone(s.hashes)
		s.shared = false
	}
	s.hashes = extended(s.hashes, n%SegmentBlocks)
	s.hashes[n%SegmentBlocks] = hash
	change := bind(uint64(n), hash) - bind(uint64(n), old)
	s.sum += change
	h.sum += change
}

func extended[T any](s []T, index int64) []T {
	return append(s, make([]T, max(0, int(index)+1-len(s)))...)
}

// bind ties a hash to its place, so that a sum changes when two hashes trade places.
func bind(place, hash uint64) uint64 {
	if hash == Zero {
		return 0
	}
	return siphash.Hash(place, hash, nil)
}

// Sum stands for all hashes.
func (h *Hashes) Sum() uint64 { return h.sum }

// SegmentSum stands for the hashes of segment i.
func (h *Hashes) SegmentSum(i int64) uint64 { return h.segment(i).sum }

// Differing yields the numbers of the blocks below end whose hashes differ.
func (h *Hashes) Differing(other *Hashes, end int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for first := int64(0); first < end; first += SegmentBlocks {
			if i := first / SegmentBlocks; h.SegmentSum(i) == other.SegmentSum(i) {
				continue
			}
			for n := first; n < min(first+SegmentBlocks, end); n++ {
				if h.At(n) != other.At(n) && !yield(n) {
					return
				}
			}
		}
	}
}

// Filled yields the numbers of the blocks from first up to end that are not Zero.
func (h *Hashes) Filled(first, end int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for i := first / SegmentBlocks; i < int64(len(h.segments)) && i*SegmentBlocks < end; i++ {
			stored := i*SegmentBlocks + int64(len(h.segments[i].hashes))
			for n := max(first, i*SegmentBlocks); n < min(stored, end); n++ {
				if h.At(n) != Zero && !yield(n) {
					return
				}
			}
		}
	}
}

// Blocks yields the number and the hash of each block that is not Zero.
func (e *Entry) Blocks() iter.Seq2[int64, uint64] {
	return func(yield func(int64, uint64) bool) {
		for n := range e.Hashes.Filled(0, Blocks(e.Size)) {
			if !yield(n, e.Hashes.At(n)) {
				return
			}
		}
	}
}

// Used returns the bytes of those blocks.
func (e *Entry) Used() int64 { return e.Hashes.used * BlockSize }

func (h *Hashes) clear(first, end int64) {
	for n := range h.Filled(first, end) {
		h.Set(n, Zero)
	}
}

func (h *Hashes) truncate(blocks int64) {
	h.clear(blocks, Blocks(MaxBytes))
	keep := min(len(h.segments), int(blocks/SegmentBlocks)+1)
	h.segments = slices.Delete(h.segments, keep, len(h.segments))
}

func (h *Hashes) clone() Hashes {
	c := *h
	c.segments = slices.Clone(h.segments)
	for i := range c.segments {
		c.segments[i].shared = true
	}
	return c
}
