// Package lines reads the lines of a stream as they arrive, many at a time.
//
// The pipe is the only buffer between two reads. So what has gathered while the caller was busy comes at once, without
// a timer, and a quick writer waits.
package lines

import (
	"bytes"
	"errors"
	"fmt"
	"io"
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
	portion int
	limit   int

	pending []byte // read, but not returned yet
	count   int64
	ended   error // of the input
}

// NewReader returns a Reader that reads up to portion bytes at a time, and lines of up to limit bytes.
func NewReader(in io.Reader, portion, limit int) *Reader {
	return &Reader{in: in, portion: portion, limit: limit}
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
	buffer := make([]byte, (len(r.pending)/r.portion+1)*r.portion)
	kept := copy(buffer, r.pending)
	n, err := r.in.Read(buffer[kept:])
	r.pending = buffer[:kept+n]
	r.ended = err
}
