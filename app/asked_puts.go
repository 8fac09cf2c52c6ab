package app

import (
	"crypto/sha256"
	"sync"

	"github.com/edgeraft/edgeraft/raft"
)

// maxAskedPuts is the number of keys in each of the two generations of askedPuts.
const maxAskedPuts = 2048

// askedPuts remembers the keys that this agent was recently asked to put, with the applied index at that moment. The
// index tells whether a put came before or after the start of a presence on this device, even while there is no leader.
type askedPuts struct {
	mu sync.Mutex
	// The maps are indexed by a hash, because a key may be long. When newer is full, it replaces older.
	newer, older map[[sha256.Size]byte]raft.Index
}

func (a *askedPuts) note(key string, applied raft.Index) {
	sum := sha256.Sum256([]byte(key))
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.newer == nil || len(a.newer) == maxAskedPuts {
		a.older = a.newer
		a.newer = map[[sha256.Size]byte]raft.Index{}
	}
	a.newer[sum] = max(a.newer[sum], applied)
}

// since reports whether a put of the key was asked for at or after an index.
func (a *askedPuts) since(key string, index raft.Index) bool {
	sum := sha256.Sum256([]byte(key))
	a.mu.Lock()
	defer a.mu.Unlock()
	at, asked := a.newer[sum]
	if !asked {
		at, asked = a.older[sum]
	}
	return asked && at >= index
}
