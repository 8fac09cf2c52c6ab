package store

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// The journal, a restore point and the file of hashes are sequences of frames. A frame has a checksum (4 bytes), the length of
// its body (4), its kind (1) and the body. The checksum covers a salt and the rest of the frame, so a new
// salt voids all frames without a write. A commit is padded to the end of its block, so that no later
// write can tear it.
const (
	frameBatch  = 1 // a compressed tree.Batch
	frameCommit = 2 // a Commit in JSON
	frameLack   = 3 // like frameBatch, but its writes only name blocks whose content is lost
	frameHashes = 4 // see hashes.go

	frameHeaderBytes = 9
	maxFrameBytes    = 2 * tree.MaxBatch
	noLimit          = 1 << 62
)

func checksum(salt uint64, rest []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, salt)), crc32.IEEETable, rest)
}

func padding(kind byte, end int64) int {
	if kind != frameCommit {
		return 0
	}
	return int(tree.Blocks(end)*tree.BlockSize - end)
}

// encodeFrame returns a frame for the offset at.
func encodeFrame(salt uint64, at int64, kind byte, body []byte) []byte {
	frame := binary.BigEndian.AppendUint32(make([]byte, 4), uint32(len(body)))
	frame = append(append(frame, kind), body...)
	binary.BigEndian.PutUint32(frame, checksum(salt, frame[4:]))
	return append(frame, make([]byte, padding(kind, at+int64(len(frame))))...)
}

// frame is a valid frame, with its place in the file.
type frame struct {
	kind    byte
	body    []byte
	at, end int64
}

func (f frame) ops() ([]tree.Op, error) {
	if f.kind != frameBatch && f.kind != frameLack {
		return nil, nil
	}
	batch, err := tree.Expand(f.body)
	if err != nil {
		return nil, err
	}
	return tree.Decode(batch)
}

// readFrames visits the valid frames between from and limit, and returns the end of the last one.
func readFrames(file io.ReaderAt, salt uint64, from, limit int64, visit func(frame) error) (end int64, err error) {
	r := bufio.NewReader(io.NewSectionReader(file, from, limit-from))
	for end = from; ; {
		header, err := r.Peek(frameHeaderBytes)
		if err != nil {
			return end, unlessEOF(err)
		}
		length := binary.BigEndian.Uint32(header[4:])
		kind := header[8]
		if length > maxFrameBytes || kind < frameBatch || kind > frameHashes {
			return end, nil
		}
		size := frameHeaderBytes + int(length)
		raw := make([]byte, size+padding(kind, end+int64(size)))
		if _, err := io.ReadFull(r, raw); err != nil || binary.BigEndian.Uint32(raw) != checksum(salt, raw[4:size]) {
			return end, unlessEOF(err)
		}
		f := frame{kind: kind, body: raw[frameHeaderBytes:size], at: end, end: end + int64(len(raw))}
		end = f.end
		if err := visit(f); err != nil {
			return end, err
		}
	}
}

// readFrame returns the frame at an offset.
func readFrame(file io.ReaderAt, salt uint64, at int64) (found frame, err error) {
	errFound := errors.New("found")
	_, err = readFrames(file, salt, at, noLimit, func(f frame) error {
		found = f
		return errFound
	})
	if errors.Is(err, errFound) {
		return found, nil
	}
	return found, cmp.Or(err, errDamaged)
}

func unlessEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

var errDamaged = errors.New("the file is damaged")

// readOps visits the operations in the first size bytes of a file, all of which must be valid.
func readOps(file io.ReaderAt, salt uint64, size int64, visit func(tree.Op) error) error {
	end, err := readFrames(file, salt, 0, size, func(f frame) error {
		ops, err := f.ops()
		for _, op := range ops {
			if err := visit(op); err != nil {
				return err
			}
		}
		return err
	})
	if err == nil && end != size {
		return errDamaged
	}
	return err
}
