package boltlog

import (
	"errors"
	"fmt"
	"io"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The layout of the database has these buckets:
//
//   - "state" has the keys "device", "hard", "ring" and "written" (stats.go).
//   - "ring" has the ring (ring.go).
//   - "data" has the entries that are no longer in the ring, the snapshot, and the
//     promise in a founding (values.go).
//   - "snapshots" has the data of large snapshots (staging.go).
//
// The values in "state", the entries and the promise have a version and a
// checksum of package wire. The head of the snapshot has a checksum of its data.
//
// The bucket "state" is small enough to lie in the page of the root, and so are
// the page numbers of the other buckets. So a transaction writes one page for
// all of them.

// format is the version of the values "device", "ring" and "written", and of the
// identity file.
const format = 1

var (
	bucketState  = []byte("state")
	bucketData   = []byte("data")
	keyDevice    = []byte("device")
	keyHard      = []byte("hard")
	keyRingState = []byte("ring")
)

// device is the stored identity.
type device struct {
	_       struct{} `cbor:",toarray"`
	ID      raft.NodeID
	Cluster string
	Boot    uint64
	Key     []byte // private key
}

func (d *device) identity(known identityFile) Identity {
	id := Identity{ID: d.ID, Boot: d.Boot, Cluster: d.Cluster, Replaces: known.Replaces}
	copy(id.Key[:], d.Key)
	return id
}

// putState stores a value in the bucket "state".
func putState(tx *bolt.Tx, key []byte, value any) error { return putVersioned(tx, key, format, value) }

func putVersioned(tx *bolt.Tx, key []byte, version byte, value any) error {
	b, err := wire.AppendStored(nil, version, value)
	if err != nil {
		return err
	}
	return tx.Bucket(bucketState).Put(key, b)
}

// ringState is the state of the ring after a transaction. Only sectors of its
// epoch are valid.
type ringState struct {
	_           struct{} `cbor:",toarray"`
	ID          []byte
	Epoch       uint64
	First, Last raft.Index // entries in the bucket "data"; Last is First-1 if there are none
	FileBytes   uint64     // size of the file when it was created
}

// content is the whole content of a database.
type content struct {
	device  device
	ring    ringState
	stored  raft.Stored
	staging staging

	inRing   Written  // cost of the saves in the ring
	unsealed []record // entries that are only in the ring

	state       map[string][]byte // values of the bucket "state"
	ringAt      int64             // offset of the ring's value in the file
	ringValue   []byte
	value, head []byte // while the bucket "data" is read: the current value, and the head of the snapshot
	err         error  // the first error in the bucket "data"
}

// put writes the content of a new database.
func (c *content) put(tx *bolt.Tx, slots int) error {
	r, err := tx.CreateBucket(bucketRing)
	if err != nil {
		return err
	}
	if err := r.Put(keyRing, ringValue(c.ring.ID, slots)); err != nil {
		return err
	}
	if _, err := tx.CreateBucket(bucketData); err != nil {
		return err
	}
	state, err := tx.CreateBucket(bucketState)
	if err != nil {
		return err
	}
	hard, err := wire.AppendHardState(nil, c.stored.State)
	if err != nil {
		return err
	}
	return errors.Join(state.Put(keyHard, hard), putState(tx, keyDevice, &c.device), putState(tx, keyRingState, &c.ring))
}

// readContent reads and checks a whole database. Errors are ErrVersion,
// ErrDamaged, and ErrOtherDevice if the identity file is of another device. With
// an error, the content has the readable part.
func readContent(f io.ReaderAt, size int64, known identityFile) (*content, *ring, error) {
	c := &content{state: map[string][]byte{}, value: []byte{}} // the data of an empty snapshot is not nil
	damage := readTree(f, size, c.visit)
	if err := c.otherFormat(); err != nil {
		return c, nil, err
	}
	r, err := c.readState(size)
	switch {
	case damage != nil:
		return c, r, damage
	case err != nil:
		return c, r, err
	case c.err != nil:
		return c, r, c.err
	}
	if err := c.checkEntries(); err != nil {
		return c, r, err
	}
	if err := r.replay(c.ringValue[ringHead:], c); err != nil {
		return c, r, err
	}
	if known.valid && known.ID != c.device.ID {
		return c, r, fmt.Errorf("%w: %s and %s", ErrOtherDevice, c.device.ID, known.ID)
	}
	return c, r, c.check()
}

func (c *content) visit(bucket []byte, e element) {
	switch string(bucket) {
	case string(bucketState):
		c.state[string(e.key)] = e.value
	case string(bucketRing):
		c.ringAt, c.ringValue = e.at, e.value
	case string(bucketSnapshots):
		if c.err == nil {
			c.err = c.addStaged(e.key, e.value)
		}
	case string(bucketData):
		if c.err == nil {
			c.err = c.addPiece(e.key, e.value)
		}
	}
}

// readState reads the values of the bucket "state", and finds the ring.
func (c *content) readState(size int64) (*ring, error) {
	if err := wire.DecodeStored(c.state[string(keyDevice)], format, &c.device); err != nil {
		return nil, unreadable("the device's identity", err)
	}
	if !c.device.ID.Valid() {
		return nil, fmt.Errorf("%w: the device's ID is none", ErrDamaged)
	}
	var err error
	if c.stored.State, err = wire.DecodeHardState(c.state[string(keyHard)]); err != nil {
		return nil, unreadable("the hard state", err)
	}
	err = wire.DecodeStored(c.state[string(keyRingState)], format, &c.ring)
	if errors.Is(err, wire.ErrVersion) {
		err = wire.DecodeStored(c.state[string(keyRingState)], formatStaged, &c.ring)
	}
	if err != nil {
		return nil, unreadable("the state of the ring", err)
	}
	if len(c.ring.ID) != ringIDLen || c.ring.First == 0 || c.ring.First-1 > c.ring.Last {
		return nil, fmt.Errorf("%w: the state of the ring is none: %+v", ErrDamaged, c.ring)
	}
	if uint64(size) < c.ring.FileBytes {
		return nil, fmt.Errorf("%w: it is cut off: %d bytes of %d", ErrDamaged, size, c.ring.FileBytes)
	}
	return findRing(c.ringAt, c.ringValue, c.ring.ID)
}

// checkEntries checks the entries that are not in the ring.
func (c *content) checkEntries() error {
	if len(c.value) > 0 || c.head != nil && c.stored.Snapshot == nil {
		return fmt.Errorf("%w: the end of a value is missing", ErrDamaged)
	}
	next := c.ring.First
	for _, e := range c.stored.Entries {
		if e.Index != next {
			return fmt.Errorf("%w: entry %d where entry %d is next", ErrDamaged, e.Index, next)
		}
		next++
	}
	if next-1 != c.ring.Last {
		return fmt.Errorf("%w: the log ends with entry %d instead of %d", ErrDamaged, next-1, c.ring.Last)
	}
	return nil
}

// check checks the conditions between entries, snapshot and hard state.
func (c *content) check() error {
	covered := raft.Index(0) // by the snapshot
	if c.stored.Snapshot != nil {
		covered = c.stored.Snapshot.Index
	}
	if c.ring.First > covered+1 {
		return fmt.Errorf("%w: the log begins with entry %d, and the snapshot ends with %d", ErrDamaged, c.ring.First, covered)
	}
	var last raft.Entry
	for _, e := range c.stored.Entries {
		if e.Term < last.Term || e.Term > c.stored.State.Term {
			return fmt.Errorf("%w: entry %d has term %d, the one before %d, the device %d",
				ErrDamaged, e.Index, e.Term, last.Term, c.stored.State.Term)
		}
		last = e
	}
	if last := max(c.lastEntry(), covered); c.stored.State.Commit > last {
		return fmt.Errorf("%w: entries up to %d are committed, and only %d are there", ErrDamaged, c.stored.State.Commit, last)
	}
	return nil
}

// lastEntry returns the index of the log's last entry. For an empty log it is
// First-1.
func (c *content) lastEntry() raft.Index {
	return c.ring.First + raft.Index(len(c.stored.Entries)) - 1
}

// unreadable wraps an error of package wire in ErrVersion or ErrDamaged.
func unreadable(what string, err error) error {
	if errors.Is(err, wire.ErrVersion) {
		return fmt.Errorf("%w: %s: %w", ErrVersion, what, err)
	}
	return fmt.Errorf("%w: %s: %w", ErrDamaged, what, err)
}
