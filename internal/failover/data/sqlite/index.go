package sqlite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"
)

// Sizes and offsets, from https://sqlite.org/walformat.html and https://sqlite.org/fileformat2.html.
const (
	indexVersion     = 3007000
	indexCopyBytes   = 48 // the header is stored twice
	indexHeaderBytes = 136
	walHeaderBytes   = 32
	frameHeaderBytes = 24
	readMarks        = 5

	// MinPageSize divides the size of every database.
	MinPageSize = 512
)

// header is the header of the WAL index, which is the file -shm.
type header struct {
	commit
	backfilled uint32 // frames that a checkpoint has copied to the database
	attempted  uint32 // frames that the last checkpoint has set out to copy
	marks      [readMarks]uint32
}

// commit identifies the last transaction in the WAL.
type commit struct {
	pageSize int64
	frames   uint32
	pages    uint32 // size of the database
	salt     [8]byte
}

// parseHeader reports false for a header that is being written, or that is of an unknown version.
func parseHeader(b *[indexHeaderBytes]byte) (h header, ok bool) {
	word := func(at int) uint32 { return binary.NativeEndian.Uint32(b[at:]) }
	var sum0, sum1 uint32
	for at := 0; at < 40; at += 8 {
		sum0 += word(at) + sum1
		sum1 += word(at+4) + sum0
	}
	initialized := b[12] != 0
	stable := bytes.Equal(b[:indexCopyBytes], b[indexCopyBytes:2*indexCopyBytes])
	intact := sum0 == word(40) && sum1 == word(44)
	if !initialized || !stable || !intact || word(0) != indexVersion {
		return h, false
	}
	h.commit = commit{pageSize: int64(binary.NativeEndian.Uint16(b[14:])), frames: word(16), pages: word(20), salt: [8]byte(b[32:])}
	if h.pageSize == 1 {
		h.pageSize = 1 << 16
	}
	h.backfilled = word(96)
	h.attempted = word(128)
	for i := range h.marks {
		h.marks[i] = word(100 + 4*i)
	}
	return h, h.frames == 0 || (h.pageSize >= MinPageSize && bits.OnesCount64(uint64(h.pageSize)) == 1)
}

// frameOffset returns the place of a frame in the WAL. Frames and pages count from 0 here.
func (c commit) frameOffset(frame uint32) int64 {
	return walHeaderBytes + int64(frame)*(frameHeaderBytes+c.pageSize)
}

// readFrames returns the newest committed frame of each page, from the frame first on. whole is false if the WAL
// does not have them all.
func (c commit) readFrames(wal io.ReaderAt, first uint32) (frames map[uint32]uint32, whole bool) {
	frames = map[uint32]uint32{}
	var b [frameHeaderBytes]byte
	for frame := first; frame < c.frames; frame++ {
		if _, err := wal.ReadAt(b[:], c.frameOffset(frame)); err != nil {
			return nil, false
		}
		page := binary.BigEndian.Uint32(b[:])
		if page == 0 || [8]byte(b[8:]) != c.salt {
			return nil, false
		}
		frames[page-1] = frame
	}
	return frames, true
}

// hasNextFrame reports whether a transaction may have written a frame after the commit.
func (c commit) hasNextFrame(wal io.ReaderAt) bool {
	var b [frameHeaderBytes]byte
	n, err := wal.ReadAt(b[:], c.frameOffset(c.frames))
	if n == 0 && errors.Is(err, io.EOF) {
		return false
	}
	if err != nil {
		return true
	}
	// SQLite leaves the salt out of the frames of a transaction that has overwritten one of its own.
	salt := [8]byte(b[8:])
	return salt == c.salt || salt == [8]byte{}
}
