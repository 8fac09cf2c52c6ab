package kv

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// Most commands put one key without a condition or a TTL. This file encodes and decodes them without
// reflection, in the same bytes as package wire. The decoded value shares memory with the command, so
// the log and the state hold it once.

const (
	// plainPutHead is the format, and the CBOR of {2: [{1: OpPut, 2: with the key to follow.
	plainPutHead = "\x02\xa1\x02\x81\xa3\x01\x01\x02"
	valueField   = 3

	// Major types, and the markers of lengths in 1, 2 and 4 bytes (RFC 8949, section 3).
	cborBytes = 0x40
	cborText  = 0x60
	length8   = 24
	length16  = 25
	length32  = 26
)

// encodePlainPut returns nil for any other transaction.
func encodePlainPut(t *Transaction) []byte {
	if len(t.Compare)+len(t.Else) > 0 || len(t.Then) != 1 {
		return nil
	}
	op := &t.Then[0]
	if op.Kind != OpPut || op.TTL != 0 || len(op.Value) == 0 {
		return nil
	}
	const framing = len(plainPutHead) + 9
	b := append(make([]byte, 0, framing+len(op.Key)+len(op.Value)), plainPutHead...)
	b = append(appendLength(b, cborText, len(op.Key)), op.Key...)
	b = append(b, valueField)
	return append(appendLength(b, cborBytes, len(op.Value)), op.Value...)
}

func appendLength(b []byte, major byte, n int) []byte {
	switch {
	case n < length8:
		return append(b, major|byte(n))
	case n <= math.MaxUint8:
		return append(b, major|length8, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, major|length16), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, major|length32), uint32(n))
}

// decodePlainPut reports false for all other bytes, which are left to package wire.
func decodePlainPut(b []byte) (Operation, bool) {
	rest, ok := bytes.CutPrefix(b, []byte(plainPutHead))
	if !ok {
		return Operation{}, false
	}
	r := wire.Reader{Rest: rest}
	key := takeString(&r, cborText)
	field := r.Byte()
	op := Operation{Kind: OpPut, Key: string(key), Value: takeString(&r, cborBytes)}
	return op, field == valueField && r.End() && op.check() == nil
}

func takeString(r *wire.Reader, major byte) []byte {
	marker := r.Byte() - major
	n := uint32(marker)
	if marker >= length8 && marker <= length32 {
		n = 0
		for _, digit := range r.Take(1 << (marker - length8)) {
			n = n<<8 | uint32(digit)
		}
	}
	if marker > length32 || n == 0 || n > MaxValueBytes {
		r.Fail()
		return nil
	}
	return r.Take(int(n))
}
