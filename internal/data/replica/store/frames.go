package store

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// A journal or a restore point is a sequence of frames. A frame has a checksum (4 bytes), the length of
// its body (4), its kind (1) and the body. The checksum covers a salt and the rest of the frame, so a new
// salt voids all frames without a write. A commit is padded to the end of its block, so that no later
// write can tear it.
const (
	frameBatch  = 1 // a compressed tree.Batch
	frameCommit = 2 // a Commit in JSON

	frameHeaderBytes = 9
	maxFrameBytes    = 2 * tree.MaxBatch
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

// readFrames visits the valid frames before limit, each with its end, and returns the end of the last one.
func readFrames(file io.ReaderAt, salt uint64, limit int64, visit func(kind byte, body []byte, end int64) error) (end int64, err error) {
	r := bufio.NewReader(io.NewSectionReader(file, 0, limit))
	for {
		header, err := r.Peek(frameHeaderBytes)
		if err != nil {
			return end, unlessEOF(err)
		}
		length := binary.BigEndian.Uint32(header[4:])
		kind := header[8]
		if length > maxFrameBytes || (kind != frameBatch && kind != frameCommit) {
			return end, nil
		}
		size := frameHeaderBytes + int(length)
		frame := make([]byte, size+padding(kind, end+int64(size)))
		if _, err := io.ReadFull(r, frame); err != nil || binary.BigEndian.Uint32(frame) != checksum(salt, frame[4:size]) {
			return end, unlessEOF(err)
		}
		end += int64(len(frame))
		if err := visit(kind, frame[frameHeaderBytes:size], end); err != nil {
			return end, err
		}
	}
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
	end, err := readFrames(file, salt, size, func(kind byte, body []byte, _ int64) error {
		if kind != frameBatch {
			return nil
		}
		batch, err := tree.Expand(body)
		if err != nil {
			return err
		}
		ops, err := tree.Decode(batch)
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
