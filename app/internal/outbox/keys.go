package outbox

import (
	"crypto/sha256"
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
	keysInRecord = 120
	// keysInWrite nearly fills a segment.
	keysInWrite = 64 * keysInRecord
	// maxKeyBytes is the size at which the chain of keys is written anew. That is nearly twice what all keys take.
	maxKeyBytes = 4 << 20
)

type digest [sha256.Size / 2]byte

func digestOf(key []byte) digest {
	sum := sha256.Sum256(key)
	return digest(sum[:len(digest{})])
}

// acceptedKey records that a put with a caller's idempotency key was stored. It outlasts its job, because the cluster
// does not learn the keys of the jobs in a group, and so could not recognise a repetition.
type acceptedKey struct {
	_   struct{} `cbor:",toarray"`
	Key digest
	Sum uint32
	// Position is that of the job, or 0 for a job that an earlier release has forwarded.
	Position uint64
}

// keyChange is a record of the chain of keys. It either adds keys, or forgets those of the jobs that were dropped.
type keyChange struct {
	Added []acceptedKey `cbor:"1,keyasint,omitempty"`
	// The dropped jobs have the positions above DroppedAfter, up to and including DroppedLast.
	DroppedAfter uint64 `cbor:"2,keyasint,omitempty"`
	DroppedLast  uint64 `cbor:"3,keyasint,omitempty"`
}

func (c keyChange) drops(k acceptedKey) bool {
	return k.Position > c.DroppedAfter && k.Position <= c.DroppedLast
}

// acceptedKeys has the remembered keys. A new key is durable as a part of its job. It is saved in the chain of keys only
// before Open would no longer find that job, so a put needs no second flush. Any goroutine may call sumOf. The callers
// of the other methods hold Box.writing.
type acceptedKeys struct {
	files *chain
	// The keys are in the order of their arrival, and the last so many are not saved.
	inOrder []acceptedKey
	unsaved int

	mu   sync.Mutex
	sums map[digest]uint32
}

func (a *acceptedKeys) sumOf(key string) (sum uint32, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	sum, known = a.sums[digestOf([]byte(key))]
	return sum, known
}

func (a *acceptedKeys) load(segments []segment) error {
	if _, err := a.files.load(segments); err != nil {
		return err
	}
	for after := a.files.gone(); after < a.files.last; {
		records, end, err := a.files.recordsAfter(after)
		if err != nil {
			return err
		}
		for _, r := range records {
			var change keyChange
			if err := wire.Unmarshal(r.body, &change); err != nil {
				return err
			}
			a.apply(change)
		}
		after = end
	}
	a.unsaved = 0
	return nil
}

func (a *acceptedKeys) remember(j Job) {
	if j.Repeatable {
		a.apply(keyChange{Added: []acceptedKey{{Key: digestOf(j.Key), Sum: j.Sum, Position: j.Position}}})
	}
}

// apply changes the keys in memory.
func (a *acceptedKeys) apply(change keyChange) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, k := range change.Added {
		if _, known := a.sums[k.Key]; known {
			continue
		}
		if len(a.inOrder) == maxAcceptedKeys {
			delete(a.sums, a.inOrder[0].Key)
			a.inOrder = a.inOrder[1:]
		}
		a.sums[k.Key] = k.Sum
		a.inOrder = append(a.inOrder, k)
		a.unsaved = min(a.unsaved+1, maxAcceptedKeys)
	}
	if change.DroppedLast == 0 {
		return
	}
	saved := len(a.inOrder) - a.unsaved
	for i, k := range a.inOrder {
		if change.drops(k) {
			delete(a.sums, k.Key)
			if i >= saved {
				a.unsaved--
			}
		}
	}
	a.inOrder = slices.DeleteFunc(a.inOrder, change.drops)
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
			changes = append(changes, keyChange{Added: added})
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
	a.apply(change)
	return nil
}

func (a *acceptedKeys) write(changes ...keyChange) error {
	records := make([]record, len(changes))
	for i, change := range changes {
		body, err := wire.Marshal(change)
		if err != nil {
			return err
		}
		records[i] = record{count: max(len(change.Added), 1), body: body}
	}
	return a.files.append(records, anySize)
}
