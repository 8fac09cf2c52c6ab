package outbox

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	// maxAcceptedKeys is the number of callers' idempotency keys that are remembered. Beyond it, the oldest is
	// forgotten.
	maxAcceptedKeys = 1 << 16
	// keysChain cannot be the name of a queue.
	keysChain = "+keys"
	// keysInRecord makes a record about a block, which is as much as damage should cost.
	keysInRecord = 140
	// keysInWrite nearly fills a segment.
	keysInWrite = 64 * keysInRecord
	// maxKeyBytes is the size at which the chain of keys is written anew. That is about twice what all keys take.
	maxKeyBytes = 4 << 20
)

type digest [sha256.Size / 2]byte

func digestOf(key []byte) digest {
	sum := sha256.Sum256(key)
	return digest(sum[:len(digest{})])
}

// acceptedKey records that a put with a caller's idempotency key was stored. It outlasts its job, because the cluster
// does not learn the keys of the jobs in a group, and so could not recognise a repetition.
//
// It has the digest of the key, Job.Sum and Job.Position, in big-endian order. The position is 0 for a job that an
// earlier release has forwarded.
type acceptedKey [len(digest{}) + 4 + 8]byte

func newAcceptedKey(key digest, sum uint32, position uint64) acceptedKey {
	return acceptedKey(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(key[:], sum), position))
}

func (k acceptedKey) digest() digest   { return digest(k[:]) }
func (k acceptedKey) sum() uint32      { return binary.BigEndian.Uint32(k[len(digest{}):]) }
func (k acceptedKey) position() uint64 { return binary.BigEndian.Uint64(k[len(digest{})+4:]) }

// keyChange is a record of the chain of keys. It either adds keys, or forgets those of the jobs that were dropped.
type keyChange struct {
	// Added has one acceptedKey after the other.
	Added []byte `cbor:"1,keyasint,omitempty"`
	// The dropped jobs have the positions above DroppedAfter, up to and including DroppedLast.
	DroppedAfter uint64 `cbor:"2,keyasint,omitempty"`
	DroppedLast  uint64 `cbor:"3,keyasint,omitempty"`
}

func (c keyChange) drops(k acceptedKey) bool {
	return k.position() > c.DroppedAfter && k.position() <= c.DroppedLast
}

// acceptedKeys has the remembered keys. A new key is durable as a part of its job. It is saved in the chain of keys only
// before Open would no longer find that job, so a put needs no second flush. Any goroutine may call sumOf. The callers
// of the other methods hold Box.writing.
type acceptedKeys struct {
	files *chain
	// unsaved is the number of keys at the end of inOrder that the chain lacks.
	unsaved int

	// mu is held while the next two fields change, and by sumOf.
	mu sync.Mutex
	// inOrder has the keys in the order of their arrival.
	inOrder []acceptedKey
	// initials has the first byte of each of them. A search in it takes microseconds, whereas a map would take more memory
	// than the keys, and would slow the start down.
	initials []byte
}

func (a *acceptedKeys) sumOf(key digest) (sum uint32, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := 0; ; i++ {
		skipped := bytes.IndexByte(a.initials[i:], key[0])
		if skipped < 0 {
			return 0, false
		}
		i += skipped
		if a.inOrder[i].digest() == key {
			return a.inOrder[i].sum(), true
		}
	}
}

func (a *acceptedKeys) load(segments []segment) error {
	if _, err := a.files.load(segments); err != nil {
		return err
	}
	a.inOrder = make([]acceptedKey, 0, a.files.bytes()/len(acceptedKey{}))
	for after := a.files.gone(); after < a.files.last; {
		found, end, err := a.files.readAfter(after)
		if err != nil {
			return err
		}
		for _, r := range found.records {
			var change keyChange
			if err := wire.Unmarshal(r.body, &change); err != nil {
				return err
			}
			for rest := change.Added; len(rest) >= len(acceptedKey{}); rest = rest[len(acceptedKey{}):] {
				a.add(acceptedKey(rest))
			}
			if change.DroppedLast != 0 {
				a.remove(change)
			}
		}
		after = end
	}
	a.unsaved = 0
	return nil
}

// remember adds the key of a job, unless it has none or the key is known.
func (a *acceptedKeys) remember(j Job) {
	if j.Repeatable {
		a.addIfNew(newAcceptedKey(digestOf(j.Key), j.Sum, j.Position))
	}
}

func (a *acceptedKeys) addIfNew(k acceptedKey) {
	if _, known := a.sumOf(k.digest()); !known {
		a.add(k)
	}
}

func (a *acceptedKeys) add(k acceptedKey) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.inOrder) == maxAcceptedKeys {
		a.inOrder = a.inOrder[1:]
		a.initials = a.initials[1:]
	}
	a.inOrder = append(a.inOrder, k)
	a.initials = append(a.initials, k[0])
	a.unsaved = min(a.unsaved+1, maxAcceptedKeys)
}

func (a *acceptedKeys) remove(change keyChange) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, k := range a.inOrder[len(a.inOrder)-a.unsaved:] {
		if change.drops(k) {
			a.unsaved--
		}
	}
	a.inOrder = slices.DeleteFunc(a.inOrder, change.drops)
	a.initials = a.initials[:0]
	for _, k := range a.inOrder {
		a.initials = append(a.initials, k[0])
	}
}

// save writes the keys that are not saved yet. If the chain has grown large, it writes all keys, and removes the rest.
func (a *acceptedKeys) save() error {
	if a.unsaved == 0 {
		return nil
	}
	before := a.files.last
	isLarge := a.files.bytes() > maxKeyBytes
	keys := a.inOrder[len(a.inOrder)-a.unsaved:]
	if isLarge {
		keys = a.inOrder
	}
	for part := range slices.Chunk(keys, keysInWrite) {
		var changes []keyChange
		for added := range slices.Chunk(part, keysInRecord) {
			var change keyChange
			for _, k := range added {
				change.Added = append(change.Added, k[:]...)
			}
			changes = append(changes, change)
		}
		if err := a.write(changes...); err != nil {
			return err
		}
	}
	a.unsaved = 0
	if isLarge {
		return a.files.trim(before)
	}
	return nil
}

// forget removes the keys of the jobs above the position after, up to last.
func (a *acceptedKeys) forget(after, last uint64) error {
	change := keyChange{DroppedAfter: after, DroppedLast: last}
	if slices.ContainsFunc(a.inOrder[:len(a.inOrder)-a.unsaved], change.drops) {
		if err := a.write(change); err != nil {
			return err
		}
	}
	a.remove(change)
	return nil
}

func (a *acceptedKeys) write(changes ...keyChange) error {
	records := make([]record, len(changes))
	for i, change := range changes {
		body, err := wire.Marshal(change)
		if err != nil {
			return err
		}
		records[i] = record{body: body}
	}
	return a.files.append(records, anySize)
}
