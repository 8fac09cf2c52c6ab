package kv

import (
	"iter"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// privatePrefix is no UTF-8, so no command, list or watch can name a key that begins with it. It sorts last.
const privatePrefix = "\xff"

func isPrivate(key string) bool { return strings.HasPrefix(key, privatePrefix) }

// Private has the keys in which another state machine keeps its state, from LevelFences on. They count for
// MaxStateBytes, and are in snapshots and backups. Set and Delete run on the goroutine of Apply, and cause no events.
type Private struct{ s *Store }

// Private returns the private keys of the Store.
func (s *Store) Private() Private { return Private{s} }

// Cost returns the bytes of a private key that count for MaxStateBytes.
func (Private) Cost(key string, value []byte) int {
	return len(privatePrefix) + cost(key, value, false)
}

// Room returns how many more bytes the state may have. The caller of Set must stay within that.
func (p Private) Room() int {
	p.s.mu.RLock()
	defer p.s.mu.RUnlock()
	return MaxStateBytes - p.s.reserved - p.s.bytes
}

// Get returns the value of a key, or nil.
func (p Private) Get(key string) []byte {
	value, _, _ := p.s.Get(privatePrefix + key)
	return value
}

// Set stores a key, and returns its earlier value, or nil.
func (p Private) Set(key string, value []byte) (old []byte) {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	return p.s.set(privatePrefix+key, item{value: value, index: p.s.applied})
}

// maxAttachedBytes bounds the key and the value of Attach together.
const maxAttachedBytes = 144

// Attach stores a key of up to 144 bytes, with its value, that ends with a held lock. Like its lock, it outlasts the
// restore of a backup, and needs no room. So the caller must limit the number of such keys.
func (p Private) Attach(key string, value []byte, token raft.Index) {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	p.s.set(privatePrefix+key, item{value: value, index: p.s.applied, lock: token})
}

// Changed returns the index of the last change of a key.
func (p Private) Changed(key string) raft.Index {
	_, index, _ := p.s.Get(privatePrefix + key)
	return index
}

// Delete removes an existing key, and returns its value.
func (p Private) Delete(key string) (old []byte) {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	return p.s.remove(privatePrefix + key)
}

// From returns the keys from start on, in order, with their values. The loop must not call the Store.
func (p Private) From(start string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		p.s.mu.RLock()
		defer p.s.mu.RUnlock()
		for key := range p.s.order.from(privatePrefix + start) {
			if !yield(key[len(privatePrefix):], p.s.items[key].value) {
				return
			}
		}
	}
}
