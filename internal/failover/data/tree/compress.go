package tree

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
)

// A block of deflate without compression has a flag for the last one, its length, and the complement of
// that: RFC 1951, section 3.2.4.
const (
	storedHeaderBytes = 5
	maxStoredBytes    = math.MaxUint16
)

// compressor is shared, because it takes a megabyte.
var compressor = struct {
	sync.Mutex
	writers map[int]*flate.Writer // by level
}{writers: map[int]*flate.Writer{}}

// Compress appends the compressed form of a batch to head.
func Compress(head, batch []byte) []byte {
	if len(batch) == 0 || looksRandom(batch) {
		return Wrap(head, batch)
	}
	if out := deflate(head, batch, flate.BestSpeed); len(out)-len(head) < len(batch) {
		return out
	}
	// BestSpeed stores a block without repetitions as it is, although one such as base64 needs fewer bits.
	return deflate(head, batch, flate.HuffmanOnly)
}

func deflate(head, batch []byte, level int) []byte {
	compressor.Lock()
	defer compressor.Unlock()
	w := compressor.writers[level]
	if w == nil {
		w, _ = flate.NewWriter(nil, level) // the level is valid
		compressor.writers[level] = w
	}
	out := bytes.NewBuffer(head)
	w.Reset(out)
	_, _ = w.Write(batch) // a bytes.Buffer returns no error
	_ = w.Close()
	return out.Bytes()
}

// looksRandom tells photos, archives and ciphertext by a sample in which all bytes are about equally frequent.
func looksRandom(batch []byte) bool {
	const sample = 2048
	if len(batch) < sample {
		return false
	}
	var counts [256]int
	step := (len(batch)/sample - 1) | 1 // an odd one meets all places of a block
	var pairs int
	for i := range sample {
		b := batch[i*step]
		pairs += counts[b]
		counts[b]++
	}
	const pairsOfNoise = sample * (sample - 1) / 2 / len(counts)
	return pairs < pairsOfNoise*5/4
}

// Wrap is Compress without the work: the result is five bytes longer for each 64 KiB.
func Wrap(head, batch []byte) []byte {
	b := slices.Grow(head, len(batch)+(len(batch)/maxStoredBytes+1)*storedHeaderBytes)
	for len(batch) > 0 {
		length := min(len(batch), maxStoredBytes)
		var last byte
		if length == len(batch) {
			last = 1
		}
		b = binary.LittleEndian.AppendUint16(append(b, last), uint16(length))
		b = binary.LittleEndian.AppendUint16(b, ^uint16(length))
		b = append(b, batch[:length]...)
		batch = batch[length:]
	}
	return b
}

// inflaters has readers of package flate, each of which takes 40 kB.
var inflaters = sync.Pool{New: func() any { return flate.NewReader(nil) }}

// Expand undoes Compress and Wrap.
func Expand(compressed []byte) ([]byte, error) { return ExpandInto(nil, compressed) }

// ExpandInto is Expand with a buffer that it may overwrite.
func ExpandInto(buffer, compressed []byte) ([]byte, error) {
	if len(compressed) == 0 {
		return buffer[:0], nil
	}
	inflater := inflaters.Get().(io.Reader)
	defer inflaters.Put(inflater)
	_ = inflater.(flate.Resetter).Reset(bytes.NewReader(compressed), nil) // it reads nothing yet
	batch := bytes.NewBuffer(slices.Grow(buffer[:0], len(compressed)+bytes.MinRead))
	if _, err := batch.ReadFrom(io.LimitReader(inflater, MaxBatch+1)); err != nil || batch.Len() > MaxBatch {
		return nil, fmt.Errorf("%w: invalid compression", ErrMalformed)
	}
	return batch.Bytes(), nil
}

// ExpandDamaged returns the bytes up to the first error. Any of them may be wrong.
func ExpandDamaged(compressed []byte) []byte {
	plain, _ := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(compressed)), MaxBatch))
	return plain
}
