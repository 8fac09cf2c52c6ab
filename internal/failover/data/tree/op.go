package tree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// MaxBatch is the most bytes in a batch, which is a sequence of encoded operations.
const MaxBatch = 512 << 10

// extendedFlag is added to the Kind of a Meta that is not Plain, and its Attributes follow.
const extendedFlag = 4

// ErrMalformed means that bytes are no valid batch.
var ErrMalformed = errors.New("malformed data stream")

// Verb is the type of an Op. The numbers are stored.
type Verb uint8

// The verbs. Only Move depends on what a file contains. So a sequence of the others may be repeated from its
// start after any part of it has reached the disk.
const (
	Put    Verb = 1 // creates the entry if necessary, and gives it its Meta
	Write  Verb = 2 // writes to the file of the preceding Put, within one block
	Remove Verb = 3
	Move   Verb = 4 // gives the file at From this path, which is in the same folder
)

// Op is one operation. Streams, journals and restore points all consist of them.
type Op struct {
	Verb   Verb
	Path   string
	From   string // of a Move
	Meta   Meta   // of a Put, and of the writes after it
	Offset int64
	Data   []byte
}

// Batch encodes operations.
type Batch struct {
	Bytes []byte
	file  string // of the last operation, unless that was a Remove or a Move
}

// Add appends an operation. It repeats the Put of a file whose writes began in another batch.
func (b *Batch) Add(op Op) {
	if op.Verb == Write && b.file != op.Path {
		b.Add(Op{Verb: Put, Path: op.Path, Meta: op.Meta})
	}
	b.Bytes = append(b.Bytes, byte(op.Verb))
	b.file = op.Path
	switch op.Verb {
	case Put:
		b.Bytes = op.Meta.append(appendText(b.Bytes, op.Path))
	case Write:
		b.Bytes = appendText(binary.AppendVarint(b.Bytes, op.Offset), op.Data)
	case Remove:
		b.Bytes = appendText(b.Bytes, op.Path)
		b.file = ""
	case Move:
		b.Bytes = appendText(appendText(b.Bytes, op.Path), op.From)
		b.file = ""
	}
}

// Reset empties the batch.
func (b *Batch) Reset() { *b = Batch{Bytes: b.Bytes[:0]} }

func appendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

func (m Meta) append(b []byte) []byte {
	kind := int64(m.Kind)
	if m != m.Plain() {
		kind |= extendedFlag
	}
	for _, n := range []int64{kind, int64(m.Mode), m.Size, m.ModTime} {
		b = binary.AppendVarint(b, n)
	}
	b = appendText(appendText(b, m.Owner), m.Target)
	if kind&extendedFlag != 0 {
		b = appendText(b, string(m.Attributes))
	}
	return b
}

// Decode returns the operations of a batch. Their Data points into it.
func Decode(batch []byte) (ops []Op, err error) {
	d := decoder{rest: batch}
	ops = slices.Grow(ops, len(batch)/BlockSize+1) // for a Put and whole blocks
	var last Op
	for len(d.rest) > 0 {
		op := Op{Verb: Verb(d.rest[0])}
		d.rest = d.rest[1:]
		if op.Verb == Write {
			op.Path = last.Path
			op.Meta = last.Meta
			op.Offset = d.upTo(MaxBytes)
			op.Data = d.text(BlockSize)
		} else {
			op.Path = string(d.text(MaxPathBytes))
		}
		if op.Verb == Put {
			op.Meta = d.meta()
		}
		if op.Verb == Move {
			op.From = string(d.text(MaxPathBytes))
		}
		if d.failed || !op.valid() {
			return nil, fmt.Errorf("%w: operation %d", ErrMalformed, len(ops))
		}
		ops = append(ops, op)
		last = op
	}
	return ops, nil
}

func (op Op) valid() bool {
	m := op.Meta
	switch {
	case op.Verb == Write:
		length := int64(len(op.Data))
		return length > 0 && op.Offset+length <= m.Size && op.Offset%BlockSize+length <= BlockSize
	case CheckPath(op.Path) != nil || (IsRoot(op.Path) && m.Kind != Dir):
		return false
	case op.Verb == Move:
		return CheckPath(op.From) == nil && !IsRoot(op.From) && RootOf(op.From) == RootOf(op.Path) && op.From != op.Path
	case op.Verb != Put:
		return op.Verb == Remove
	case m.Mode&^modeBitsOf(m.Kind) != 0 || !m.Attributes.valid(m.Kind):
		return false
	case m.Kind == Link:
		return m.Size == 0 && m.Target != "" && !strings.Contains(m.Target, "\x00")
	}
	return m.Target == "" && (m.Kind == File || (m.Kind == Dir && m.Size == 0))
}

type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() int64 {
	n, length := binary.Varint(d.rest)
	if length <= 0 {
		d.failed = true
		return 0
	}
	d.rest = d.rest[length:]
	return n
}

func (d *decoder) upTo(limit int64) int64 {
	n := d.number()
	if n < 0 || n > limit {
		d.failed = true
		return 0
	}
	return n
}

func (d *decoder) text(limit int64) []byte {
	n := int(d.upTo(limit))
	if n > len(d.rest) {
		d.failed = true
		return nil
	}
	text := d.rest[:n]
	d.rest = d.rest[n:]
	return text
}

func (d *decoder) meta() Meta {
	const maxOwnerBytes, maxTargetBytes = 513, 4095
	kind := d.upTo(int64(Link) | extendedFlag)
	m := Meta{
		Kind:    Kind(kind &^ extendedFlag),
		Mode:    uint32(d.upTo(dirModeBits)),
		Size:    d.upTo(MaxBytes),
		ModTime: d.number(),
		Owner:   string(d.text(maxOwnerBytes)),
		Target:  string(d.text(maxTargetBytes)),
	}
	if kind&extendedFlag != 0 {
		m.Attributes = internAttributes(d.text(MaxAttributeBytes))
	}
	return m
}

// EachEntry calls visit for each operation that is no Write, with the writes that follow it.
func EachEntry(ops []Op, visit func(op Op, writes []Op) error) error {
	for len(ops) > 0 {
		end := 1
		for end < len(ops) && ops[end].Verb == Write {
			end++
		}
		if err := visit(ops[0], ops[1:end]); err != nil {
			return err
		}
		ops = ops[end:]
	}
	return nil
}
