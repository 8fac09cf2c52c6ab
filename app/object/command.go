package object

import (
	"encoding/binary"
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// format is the first byte of every command and snapshot of this package.
const format = 17

// kind is the kind of a record. The numbers are stored.
type kind uint8

const (
	kindOpen   kind = 1
	kindAppend kind = 2
	kindOffer  kind = 3
	kindPiece  kind = 4
	kindDelete kind = 5
)

// record is a stored command. After format and kind, its fields follow in this order: numbers as
// uvarints, texts with their length, and data up to the end.
type record struct {
	kind    kind
	name    string
	device  raft.NodeID // kindOpen, kindOffer
	version int         // kindOpen, kindAppend
	born    raft.Index  // kindOffer, kindPiece
	number  uint64      // kindOffer, kindPiece
	bytes   int         // kindOffer: the size; kindPiece: the offset
	sum     Sum         // stored only for kindOffer and kindPiece
	data    []byte      // kindAppend, kindPiece; kindOpen: the encoding
}

// Open encodes the command with which a program starts on a device. It creates the object if necessary,
// and switches to the version if that is newer.
func Open(name string, version int, device raft.NodeID) []byte {
	return OpenAs(name, "", version, device)
}

// OpenAs is Open for a program that names the encoding of its commands and checkpoints, in at most
// MaxNameBytes. An object that was created with another encoding refuses it.
func OpenAs(name, encoding string, version int, device raft.NodeID) []byte {
	return record{kind: kindOpen, name: name, version: version, device: device, data: []byte(encoding)}.encode()
}

// Append encodes a command of a program. Version 0 stands for the version in force.
func Append(name string, version int, data []byte) []byte {
	return record{kind: kindAppend, name: name, version: version, data: data}.encode()
}

// Delete encodes the command that removes an object.
func Delete(name string) []byte { return record{kind: kindDelete, name: name}.encode() }

func (r record) hasSum() bool { return r.kind == kindOffer || r.kind == kindPiece }

func (r record) encode() []byte {
	b := appendText([]byte{format, byte(r.kind)}, r.name)
	b = appendText(b, r.device)
	b = appendNumbers(b, uint64(r.version), uint64(r.born), r.number, uint64(r.bytes))
	if r.hasSum() {
		b = append(b, r.sum[:]...)
	}
	return append(b, r.data...)
}

func isCommand(data []byte) bool { return len(data) > 0 && data[0] == format }

// decode reads a command of this package. The record shares memory with it.
func decode(data []byte) (r record, ok bool) {
	in := wire.Reader{Rest: data[1:]}
	r.kind = kind(in.Byte())
	r.name = string(in.Take(in.Size(MaxNameBytes)))
	r.device = raft.NodeID(in.Take(in.Size(raft.NodeIDLen)))
	r.version = in.Size(MaxVersion)
	r.born = raft.Index(in.Number())
	r.number = in.Number()
	r.bytes = in.Size(MaxCheckpointBytes)
	if r.hasSum() {
		copy(r.sum[:], in.Take(len(r.sum)))
	}
	r.data = in.Rest
	known := r.kind >= kindOpen && r.kind <= kindDelete
	return r, !in.Failed && known && r.name != "" && (r.kind != kindOpen || (r.version > 0 && len(r.data) <= MaxNameBytes))
}

func appendText[T ~string | ~[]byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// Describe describes a stored command for people. It reports false for a command of another package.
func Describe(data []byte) (op, name, text string, ok bool) {
	if !isCommand(data) {
		return "", "", "", false
	}
	r, ok := decode(data)
	switch r.kind {
	case kindOpen:
		return "object", r.name, fmt.Sprintf("version %d starts on device %s", r.version, r.device), ok
	case kindAppend:
		return "append", r.name, string(r.data), ok
	case kindOffer:
		return "checkpoint", r.name, fmt.Sprintf("at %d: %d bytes with the sum %x", r.number, r.bytes, r.sum[:8]), ok
	case kindPiece:
		return "checkpoint", r.name, fmt.Sprintf("at %d: %d bytes from %d on", r.number, len(r.data), r.bytes), ok
	}
	return "object", r.name, "is deleted", ok
}

// Outcome tells what a command did. The numbers are stored with idempotency keys.
type Outcome uint8

// The outcomes.
const (
	Done         Outcome = 0 // for a checkpoint: this one, or a later one, is stored
	Malformed    Outcome = 1
	Absent       Outcome = 2 // there is no such object, or it has another lineage
	WrongVersion Outcome = 3
	TooMany      Outcome = 4 // App.Limit is reached
	StateFull    Outcome = 5
	BacklogFull  Outcome = 6 // no program has stored a checkpoint for too long

	Send     Outcome = 7  // the piece at Result.Number comes next
	Underway Outcome = 8  // another program sends the same checkpoint, and has come to Result.Number
	Busy     Outcome = 9  // another checkpoint is being sent; offer this one again later
	Differs  Outcome = 10 // another program had another state at this number

	WrongEncoding Outcome = 11 // the object belongs to another kind of program
)

// Result is the result of a command.
type Result struct {
	Outcome Outcome
	Born    raft.Index
	Number  uint64 // of an appended command, or the offset of a piece
}

func (r Result) encode() []byte {
	return appendNumbers([]byte{byte(r.Outcome)}, uint64(r.Born), r.Number)
}

// ParseResult decodes the result of App.Apply for a command of this package.
func ParseResult(b []byte) (Result, error) {
	in := wire.Reader{Rest: b}
	r := Result{Outcome: Outcome(in.Byte()), Born: raft.Index(in.Number()), Number: in.Number()}
	if !in.End() || r.Outcome > WrongEncoding {
		return Result{}, fmt.Errorf("these bytes are not the result of a command on an object: %.100x", b)
	}
	return r, nil
}
