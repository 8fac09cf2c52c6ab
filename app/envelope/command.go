package envelope

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"

	"github.com/edgeraft/edgeraft/raft"
)

// The kinds of command. The package comment describes them.
const (
	kindCommand = 1
	kindBegin   = 2
	kindPiece   = 3
	kindCommit  = 4
	kindAbort   = 5
	kindVariant = 6
)

const (
	// MaxKeyBytes is the length of the longest idempotency key.
	MaxKeyBytes = 64
	// MaxOverhead is the largest number of bytes that the envelope adds to a command of the App or
	// to a piece of a restore.
	MaxOverhead = 2 + MaxKeyBytes + binary.MaxVarintLen64
)

// ErrBadKey means that the length of an idempotency key is invalid.
var ErrBadKey = errors.New("an idempotency key must have 1 to 64 bytes")

// Command encodes a command of the App. A command with a key takes effect once. The key may have
// any bytes. since is a log index that the proposer had seen before its first use of the key, or 0.
// Without a key, since must be 0. Command copies data.
func Command(key string, since raft.Index, data []byte) ([]byte, error) {
	if len(key) > MaxKeyBytes || key == "" && since != 0 {
		return nil, fmt.Errorf("%w; this one has %d", ErrBadKey, len(key))
	}
	b := make([]byte, 0, 2+len(key)+binary.MaxVarintLen64+len(data))
	b = append(b, kindCommand, byte(len(key)))
	b = append(b, key...)
	b = binary.AppendUvarint(b, uint64(since))
	return append(b, data...), nil
}

// Variant is Command for data that differs between repetitions, for example by a timestamp. Under one key, all
// variants with the same essence count as one command. It is 9 bytes longer, and needs lock.LevelWorkers.
// Without an essence it returns a plain Command.
func Variant(key string, since raft.Index, data, essence []byte) ([]byte, error) {
	plain, err := Command(key, since, data)
	if err != nil || essence == nil {
		return plain, err
	}
	head := binary.BigEndian.AppendUint64([]byte{kindVariant}, checksum(essence))
	return append(head, plain...), nil
}

func checksum(data []byte) uint64 { return crc64.Checksum(data, crc64.MakeTable(crc64.ECMA)) }

// identity tells a repetition from another command with the same key.
func (c *command) identity() uint64 {
	if c.essence != nil {
		return binary.BigEndian.Uint64(c.essence)
	}
	return checksum(c.data)
}

// command is a decoded command. It shares memory with the stored command.
type command struct {
	kind byte
	// Fields of kindCommand. key is nil if the command has none.
	key     []byte
	since   raft.Index
	essence []byte // the checksum of a Variant, or nil
	// data is the App's command, or the bytes of a piece.
	data []byte
	// Fields of the commands of a restore.
	id     RestoreID
	plan   RestorePlan       // kindBegin
	offset int               // kindPiece
	sum    [sha256.Size]byte // kindCommit
}

func decode(stored []byte) (c command, ok bool) {
	r := readerOf(stored)
	if c.kind = r.Byte(); c.kind == kindVariant {
		c.essence = r.Take(crc64.Size)
		if c.kind = r.Byte(); c.kind != kindCommand {
			return command{}, false
		}
	}
	if c.kind == kindCommand {
		if n := int(r.Byte()); n > 0 {
			c.key = r.Take(n)
		}
		c.since = raft.Index(r.Number())
		c.data = r.Rest
		return c, !r.Failed && len(c.key) <= MaxKeyBytes && (c.key != nil || c.since == 0)
	}
	copy(c.id[:], r.Take(len(c.id)))
	switch c.kind {
	case kindBegin:
		c.plan = r.plan(c.id)
	case kindPiece:
		c.offset = r.Size(MaxRestoreBytes)
		c.data = r.Rest
		return c, !r.Failed
	case kindCommit:
		copy(c.sum[:], r.Take(len(c.sum)))
	case kindAbort:
	default:
		return command{}, false
	}
	return c, r.End()
}

// Description describes a stored command for tools that print a log.
type Description struct {
	Key  []byte // idempotency key; nil: none
	Data []byte // command of the App
	Text string // describes a command of a restore; empty for a command of the App
}

// Describe decodes a stored command. ok is false for a malformed command.
func Describe(stored []byte) (Description, bool) {
	c, ok := decode(stored)
	if !ok {
		return Description{}, false
	}
	switch c.kind {
	case kindCommand:
		return Description{Key: c.key, Data: c.data}, true
	case kindBegin:
		return Description{Text: fmt.Sprintf("restore %x begins: %d bytes", c.id, c.plan.Size)}, true
	case kindPiece:
		return Description{Text: fmt.Sprintf("restore %x: %d bytes at %d", c.id, len(c.data), c.offset)}, true
	case kindCommit:
		return Description{Text: fmt.Sprintf("restore %x: the state is replaced", c.id)}, true
	}
	return Description{Text: fmt.Sprintf("restore %x is aborted", c.id)}, true
}
