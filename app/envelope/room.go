package envelope

import (
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// sparePart makes Room leave 1/32 of the table to keys with since. With less room, such keys would be forgotten
	// before their first repetition.
	sparePart = 32
	// periods is the number of intervals into which Room divides KeepAtLeast.
	periods = 120
)

// promises counts the keys without since that may be forgotten from the time end on. The counts never decide the result
// of a command.
type promises struct {
	end         raft.Time
	keys, bytes int
}

// countPromise counts a record that must be kept. Nothing is ever subtracted, because the record stays for KeepAtLeast,
// and the count lapses at the end of that period.
func (t *table) countPromise(r *record) {
	length := t.limits.KeepAtLeast/periods + 1
	period := (r.time+t.limits.KeepAtLeast)/length + 1
	p := &t.promised[period%raft.Time(len(t.promised))]
	if end := period * length; p.end != end {
		*p = promises{end: end}
	}
	p.keys++
	p.bytes += r.cost()
}

// Room returns how many more keys without since should be proposed at a cluster time, and the milliseconds until
// that number grows. It may be called from any goroutine.
func (a *App) Room(now raft.Time) (keys int, growsIn raft.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	base := a.table.limits
	left := base
	growsIn = base.KeepAtLeast
	for _, p := range a.table.promised {
		if p.end > now {
			left.Keys -= p.keys
			left.TableBytes -= p.bytes
			growsIn = min(growsIn, p.end-now)
		}
	}
	return min(left.Keys, left.TableBytes/(MaxTableBytes/MaxKeys)) - base.Keys/sparePart, growsIn
}

// Knows reports whether a command with this key would be a repetition. It may be called from any goroutine.
func (a *App) Knows(key string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.table.find(digestOf([]byte(key))) != nil
}
