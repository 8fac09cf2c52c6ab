// Package lines reads the lines of a stream as they arrive, many at a time.
//
// The pipe is the only buffer between two reads. So what has gathered while the caller was busy comes at once, without
// a timer, and a quick writer waits.
package lines

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
)

// ErrTooLong means that a line exceeds the limit of the Reader.
var ErrTooLong = errors.New("the line is too long")

// Line is a line that is not empty.
type Line struct {
	Number int64  // from 1 on; empty lines count
	Text   []byte // without its LF or CRLF
	// Unended means that the input has ended in place of a line end. Next returns such a line alone.
	Unended bool
}

// Reader is for one goroutine.
type Reader struct {
	in      io.Reader
	portion []byte
	limit   int

	decoder io.WriteCloser // writes to decoded
	decoded bytes.Buffer
	pending []byte // decoded, but not returned yet
	count   int64
	ended   error // of the input
}

// NewReader returns a Reader that reads up to portion bytes at a time, and lines of up to limit bytes. A byte order
// mark at the start of the input is no part of a line, and lines of UTF-16 that follow one become UTF-8.
func NewReader(in io.Reader, portion, limit int) *Reader {
	r := &Reader{in: in, portion: make([]byte, portion), limit: limit}
	r.decoder = newDecoder(&r.decoded)
	return r
}

// Next waits for a line, and returns it with those that have arrived too. The last line needs no line end. An error
// comes after all lines before it, and is io.EOF at the end.
func (r *Reader) Next() (lines []Line, err error) {
	for {
		text, rest, hasEnd := bytes.Cut(r.pending, []byte("\n"))
		text = bytes.TrimSuffix(text, []byte("\r"))
		isLast := errors.Is(r.ended, io.EOF) && len(r.pending) > 0 && len(lines) == 0
		switch fits := len(text) <= r.limit; {
		case fits && (hasEnd || isLast):
			r.pending = rest
			r.count++
			if len(text) > 0 {
				lines = append(lines, Line{Number: r.count, Text: text, Unended: !hasEnd})
			}
		case len(lines) > 0:
			return lines, nil
		case !fits:
			return nil, fmt.Errorf("line %d: %w: it has more than %d bytes", r.count+1, ErrTooLong, r.limit)
		case r.ended != nil:
			return nil, r.ended
		default:
			r.read()
		}
	}
}

// read fills up to the next multiple of a portion. It needs new memory, because the caller may keep its lines.
func (r *Reader) read() {
	room := r.portion[len(r.pending)%len(r.portion):]
	n, err := r.in.Read(room)
	_, undecoded := r.decoder.Write(room[:n])
	if errors.Is(err, io.EOF) && undecoded == nil {
		undecoded = r.decoder.Close()
	}
	r.pending = slices.Concat(r.pending, r.decoded.Bytes())
	r.decoded.Reset()
	r.ended = cmp.Or(undecoded, err)
}
