package journal

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The kinds of frames. The numbers are stored.
const (
	KindBatch  = 1 // compressed; in a journal, a tree.Batch
	KindCommit = 2 // JSON
	KindLack   = 3 // only in format 2: a batch whose writes name blocks that are lost
	KindHashes = 4
)

const (
	// NoLimit lets ReadFrames go on to the end of the file.
	NoLimit = 1 << 62
	// FlushBytes bounds the unflushed data, behind which a flush of the agent or of a program may wait.
	FlushBytes = 1 << 20
	// FrameHeaderBytes precede the body.
	FrameHeaderBytes = 9

	maxFrameBytes = 2 * tree.MaxBatch
)

// ErrDamaged means that a frame which was durable is not valid.
var ErrDamaged = errors.New("the file is damaged")

func checksum(salt uint64, rest []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, salt)), crc32.IEEETable, rest)
}

func padding(kind byte, end int64) int {
	if kind != KindCommit {
		return 0
	}
	return int(tree.Blocks(end)*tree.BlockSize - end)
}

// Encode returns a frame for the offset at.
func Encode(salt uint64, at int64, kind byte, body []byte) []byte {
	return finishFrame(salt, at, kind, append(make([]byte, FrameHeaderBytes), body...))
}

// finishFrame fills in the header in front of a body, and appends the padding.
func finishFrame(salt uint64, at int64, kind byte, frame []byte) []byte {
	binary.BigEndian.PutUint32(frame[4:], uint32(len(frame)-FrameHeaderBytes))
	frame[8] = kind
	binary.BigEndian.PutUint32(frame, checksum(salt, frame[4:]))
	return append(frame, make([]byte, padding(kind, at+int64(len(frame))))...)
}

// Frame is a valid frame, with its place in the file.
type Frame struct {
	Kind    byte
	Body    []byte
	At, End int64
}

// Ops returns the operations of a batch, and nothing for any other frame.
func (f Frame) Ops() ([]tree.Op, error) {
	if f.Kind != KindBatch && f.Kind != KindLack {
		return nil, nil
	}
	batch, err := tree.Expand(f.Body)
	if err != nil {
		return nil, err
	}
	return tree.Decode(batch)
}

// ReadFrames visits the valid frames between from and limit, and returns the end of the last one.
func ReadFrames(file io.ReaderAt, salt uint64, from, limit int64, visit func(Frame) error) (end int64, err error) {
	r := bufio.NewReader(io.NewSectionReader(file, from, limit-from))
	for end = from; ; {
		header, err := r.Peek(FrameHeaderBytes)
		if err != nil {
			return end, unlessEOF(err)
		}
		length := binary.BigEndian.Uint32(header[4:])
		kind := header[8]
		if length > maxFrameBytes || kind < KindBatch || kind > KindHashes {
			return end, nil
		}
		size := FrameHeaderBytes + int(length)
		raw := make([]byte, size+padding(kind, end+int64(size)))
		if _, err := io.ReadFull(r, raw); err != nil {
			return end, unlessEOF(err)
		}
		if binary.BigEndian.Uint32(raw) != checksum(salt, raw[4:size]) {
			return end, nil // a torn frame, or one from before the last Reset
		}
		f := Frame{Kind: kind, Body: raw[FrameHeaderBytes:size], At: end, End: end + int64(len(raw))}
		end = f.End
		if err := visit(f); err != nil {
			return end, err
		}
	}
}

// ReadFrame returns the frame at an offset.
func ReadFrame(file io.ReaderAt, salt uint64, at int64) (found Frame, err error) {
	errFound := errors.New("found")
	_, err = ReadFrames(file, salt, at, NoLimit, func(f Frame) error {
		found = f
		return errFound
	})
	if errors.Is(err, errFound) {
		return found, nil
	}
	return found, cmp.Or(err, ErrDamaged)
}

func unlessEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// Writer appends frames to a file.
type Writer struct {
	File      *os.File
	Salt      uint64
	End       int64 // where the next frame goes
	unflushed int
}

// Append writes a frame.
func (w *Writer) Append(kind byte, body []byte) error {
	return w.write(Encode(w.Salt, w.End, kind, body))
}

// frameBuffers spares AppendBatch its garbage.
var frameBuffers = sync.Pool{New: func() any { return new(make([]byte, FrameHeaderBytes)) }}

// AppendBatch compresses a batch, and writes it as a frame.
func (w *Writer) AppendBatch(batch []byte) error {
	frame := frameBuffers.Get().(*[]byte)
	defer frameBuffers.Put(frame)
	*frame = tree.Compress((*frame)[:FrameHeaderBytes], batch)
	return w.write(finishFrame(w.Salt, w.End, KindBatch, *frame))
}

func (w *Writer) write(frame []byte) error {
	n, err := w.File.WriteAt(frame, w.End)
	w.End += int64(n)
	w.unflushed += n
	if err != nil {
		return err
	}
	if w.unflushed < FlushBytes {
		return nil
	}
	return w.Flush()
}

// Flush makes all frames durable.
func (w *Writer) Flush() error {
	w.unflushed = 0
	return os.NewSyscallError("fdatasync", unix.Fdatasync(int(w.File.Fd())))
}
