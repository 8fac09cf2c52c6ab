package kv

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// Locks is the replicated state of the locks beside a Store.
type Locks interface {
	Holds(name string, token raft.Index) bool
	Level() int
}

// Fence is the condition that a lock is held.
type Fence struct {
	Lock  string
	Token raft.Index
	// Ephemeral makes the keys that the command puts expire when the lock ends.
	Ephemeral bool
}

// Fenced adds a Fence to an encoded operation on keys. Without the lock, the command has the outcome LockLost,
// and neither Then nor Else is applied.
func Fenced(command []byte, f Fence) ([]byte, error) {
	_, t, _ := decode(command)
	hasTTL := func(op Operation) bool { return op.TTL != 0 }
	if f.Ephemeral && slices.ContainsFunc(slices.Concat(t.Then, t.Else), hasTTL) {
		return nil, fmt.Errorf("%w: an ephemeral key ends with its lock, and takes no TTL", ErrBadTxn)
	}
	b := []byte{formatFenced, 0}
	if f.Ephemeral {
		b[1] = 1
	}
	b = binary.AppendUvarint(b, uint64(f.Token))
	b = binary.AppendUvarint(b, uint64(len(f.Lock)))
	b = append(b, f.Lock...)
	return append(b, command...), nil
}

// cutFence returns nil and the whole command if that has no Fence. After a malformed Fence, rest is empty.
func cutFence(command []byte) (f *Fence, rest []byte) {
	r := wire.Reader{Rest: command}
	if r.Byte() != formatFenced {
		return nil, command
	}
	f = &Fence{Ephemeral: r.Bool(), Token: raft.Index(r.Number())}
	f.Lock = string(r.Take(r.Size(MaxKeyBytes)))
	return f, r.Rest
}

// binds returns the token with which the keys of the command end, or 0.
func (f *Fence) binds() raft.Index {
	if f == nil || !f.Ephemeral {
		return 0
	}
	return f.Token
}

// lockAfter returns the token with which a key ends after a put, or 0. A plain put leaves a key ephemeral, or a program
// that updates its presence would seem alive for ever. The caller holds mu.
func (s *Store) lockAfter(put *Operation, binds raft.Index) raft.Index {
	if binds != 0 || put.TTL != 0 {
		return binds
	}
	return s.items[put.Key].lock
}

// UseLocks must be called before the first Apply. The caller then reports the end of each lock with LockEnded.
func (s *Store) UseLocks(locks Locks) { s.locks = locks }

// LockEnded has the next call of Apply remove the ephemeral keys of a lock. It runs on the goroutine of Apply.
func (s *Store) LockEnded(token raft.Index) { s.ended = append(s.ended, token) }

// expireEphemeral removes the keys of the locks that have ended. The caller holds mu.
func (s *Store) expireEphemeral() (events []Event) {
	for _, token := range s.ended {
		for _, key := range s.ephemeral.of(token) {
			s.remove(key)
			if !isPrivate(key) {
				events = append(events, Event{Kind: EventExpire, Key: key})
			}
		}
	}
	s.ended = nil
	return events
}

// ephemeral is the set of keys that end with a lock. It is ordered like deadlines, by the token in place of a time.
type ephemeral struct{ byToken deadlines }

func (e *ephemeral) insert(token raft.Index, key string) { e.byToken.insert(raft.Time(token), key) }
func (e *ephemeral) remove(token raft.Index, key string) { e.byToken.remove(raft.Time(token), key) }

func (e *ephemeral) of(token raft.Index) (keys []string) {
	prefix := deadlineString(raft.Time(token), "")
	for element := range e.byToken.order.from(prefix) {
		if element[:deadlineBytes] != prefix {
			break
		}
		keys = append(keys, element[deadlineBytes:])
	}
	return keys
}
