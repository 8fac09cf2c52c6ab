package boltlog

import (
	"bytes"
	"encoding/binary"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The bucket "data" has values of any size, in pieces. The key of a piece is the
// kind of the value, 1 byte; its index, 8 bytes; and the number of the piece, 4
// bytes, big-endian. The last piece of a value is shorter than pieceSize, and may
// be empty.
//
// Four pieces fit into a page. bbolt may store up to four values of any size in
// one leaf. So with larger pieces it would need several free pages in a row,
// which a full disk may not have.
const (
	keyLen    = 1 + 8 + 4
	pieceSize = (pageSize-headerLen)/4 - elementLen - keyLen
)

// Kinds of values. The index of a snapshot is its generation (staging.go).
const (
	kindFounding     = 1 // the promise of a blank device that founds a cluster with others
	kindSnapshotHead = 2
	kindSnapshot     = 3 // the data of the snapshot
	kindEntry        = 4 // the last kind, so that new entries come at the end of the tree
)

func pieceKey(kind byte, index raft.Index, piece int) []byte {
	key := binary.BigEndian.AppendUint64(append(make([]byte, 0, keyLen), kind), uint64(index))
	return binary.BigEndian.AppendUint32(key, uint32(piece))
}

func indexOf(key []byte) raft.Index { return raft.Index(binary.BigEndian.Uint64(key[1:])) }

func putValue(b *bolt.Bucket, kind byte, index raft.Index, value []byte) error {
	for piece := 0; ; piece++ {
		part := value[:min(len(value), pieceSize)]
		if err := b.Put(pieceKey(kind, index, piece), part); err != nil {
			return err
		}
		if len(part) < pieceSize {
			return nil
		}
		value = value[pieceSize:]
	}
}

// dropValues deletes the values of a kind with an index from first up to, and
// without, end.
func dropValues(b *bolt.Bucket, kind byte, first, end raft.Index) error {
	at, to := pieceKey(kind, first, 0), pieceKey(kind, end, 0)
	c := b.Cursor()
	for key, _ := c.Seek(at); key != nil && bytes.Compare(key, to) < 0; key, _ = c.Seek(at) {
		at = bytes.Clone(key)
		if err := c.Delete(); err != nil {
			return err
		}
	}
	return nil
}

// addPiece adds the next piece of the bucket "data".
func (c *content) addPiece(key, piece []byte) error {
	if len(key) != keyLen || len(piece) > pieceSize {
		return fmt.Errorf("%w: %x is no value", ErrDamaged, key)
	}
	kind, index := key[0], indexOf(key)
	if !bytes.Equal(key, pieceKey(kind, index, len(c.value)/pieceSize)) {
		return fmt.Errorf("%w: a piece before %x is missing", ErrDamaged, key)
	}
	if kind == kindSnapshot && len(c.value) == 0 {
		// A buffer that grows would need several times the memory. readSnapshot reports a bad head.
		if _, size, err := wire.DecodeSnapshotHead(c.head); err == nil && size <= raft.DefaultMaxSnapshotBytes {
			c.value = make([]byte, 0, size)
		}
	}
	if c.value = append(c.value, piece...); len(piece) == pieceSize {
		return nil
	}
	value := c.value
	c.value = []byte{}
	switch kind {
	case kindFounding:
		return c.readFounding(value)
	case kindSnapshotHead:
		c.head = value
		c.staging.stored = index
		return nil
	case kindSnapshot:
		return c.readSnapshot(value)
	}
	e, err := wire.DecodeEntry(value)
	if err != nil {
		return unreadable(fmt.Sprintf("entry %d", index), err)
	}
	if kind != kindEntry || e.Index != index {
		return fmt.Errorf("%w: entry %d is stored as entry %d", ErrDamaged, e.Index, index)
	}
	c.stored.Entries = append(c.stored.Entries, e)
	c.value = value[:0] // the entry has copies
	return nil
}

func (c *content) readFounding(value []byte) (err error) {
	if c.stored.Founding, err = wire.DecodeFounding(value); err != nil {
		return unreadable("what was promised in a founding", err)
	}
	return nil
}

func (c *content) readSnapshot(data []byte) error {
	s, size, err := wire.DecodeSnapshotHead(c.head)
	if err != nil {
		return unreadable("the snapshot", err)
	}
	if s.Data = data; uint64(len(data)) != size || !s.Intact() {
		return fmt.Errorf("%w: the snapshot at index %d does not have its checksum", ErrDamaged, s.Index)
	}
	c.stored.Snapshot = &s
	return nil
}
