package boltlog

import (
	"errors"
	"fmt"
	"io"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// ErrOldFormat means that release 0.1 wrote the database. Open leaves it unchanged.
var ErrOldFormat = errors.New("the database has the format of an earlier release (the agent imports it when it starts; see docs/reference/older-releases.md)")

// Names that only a database of release 0.1 has. Its chunks are buckets inside a bucket.
const (
	oldKeyFormat    = "format"
	oldBucketChunks = "chunks"
)

// otherFormat returns ErrOldFormat or ErrVersion if another release wrote the bucket "state". The
// rest of such a file follows other rules, so it must not be judged as damaged.
func (c *content) otherFormat() error {
	if f := c.state[oldKeyFormat]; len(f) == 2 && f[0] == ^f[1] {
		return ErrOldFormat
	}
	stored := c.state[string(keyDevice)]
	err := wire.DecodeStored(stored, format, new(device))
	if err != nil && len(stored) > checksumLen && !errors.Is(err, wire.ErrChecksum) {
		return fmt.Errorf("%w: the device's identity: %w", ErrVersion, err)
	}
	return nil
}

// Walk calls visit for each value of a database file, in the order of bucket names and keys. It
// checks the pages but does not interpret the values, so it also reads earlier formats. No agent
// may have the file open. visit may keep its arguments.
//
// With ErrDamaged, visit has got the values that can still be reached. They are followed by those that the
// transaction before had in the place of an unreadable page.
func Walk(f io.ReaderAt, size int64, visit func(bucket, key, value []byte)) error {
	if size > MaxFileSize {
		return fmt.Errorf("%w: it has %d bytes, the most is %d", ErrDamaged, size, MaxFileSize)
	}
	return salvageTree(f, size, func(bucket []byte, e element) { visit(bucket, e.key, e.value) })
}
