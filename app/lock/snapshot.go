package lock

import (
	"encoding/binary"
	"fmt"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// stored is the part of a snapshot that belongs to this package.
//
// At LevelLocks it is encoded as a length (uvarint) and the list of locks, which every release reads.
// At higher levels it is the byte 0, which is no valid length, the level (1 byte), a length and this
// struct.
type stored struct {
	Level    int       `cbor:"-"`
	Locks    []Lock    `cbor:"1,keyasint,omitempty"`
	Settings []Setting `cbor:"2,keyasint,omitempty"`
}

const levelFollows = 0

func (s stored) encode() []byte {
	var head []byte
	var content any = s.Locks
	if s.Level > LevelLocks {
		head = []byte{levelFollows, byte(s.Level)}
		content = s
	}
	b, err := wire.Marshal(content)
	if err != nil {
		panic("lock: structs of texts and numbers did not encode: " + err.Error())
	}
	return append(binary.AppendUvarint(head, uint64(len(b))), b...)
}

// split decodes the part of a snapshot that belongs to this package, and returns the snapshot of the
// inner App.
func split(data []byte) (s stored, inner []byte, err error) {
	r := wire.Reader{Rest: data}
	var content any = &s.Locks
	level := 0
	if len(data) > 0 && data[0] == levelFollows {
		r.Byte()
		level = int(r.Byte())
		content = &s
	}
	if err := checkLevel(level); err != nil {
		return s, nil, err
	}
	if err := wire.Unmarshal(r.Take(r.Size(len(data))), content); err != nil {
		return s, nil, fmt.Errorf("not a snapshot of locks: %w", err)
	}
	s.Level = level
	return s, r.Rest, nil
}
