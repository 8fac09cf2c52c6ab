package app

import (
	"crypto/sha256"
	"sync"

	"github.com/edgeraft/edgeraft/raft"
)

// maxAskedPuts is the number of keys in each of the two generations of askedPuts.
const maxAskedPuts = 2048

// askedPuts has, for the keys that this agent was last asked to put, its applied index at that moment. That orders a
// put and the beginning of a presence on this device, also while there is no leader.
type askedPuts struct {
	mu           sync.Mutex
	newer, older map[[sha256.Size]byte]raft.Index // a hash, because a key may be long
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
