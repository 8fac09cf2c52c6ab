package envelope

import "github.com/edgeraft/edgeraft/raft"

// The rules in this file are frozen, because the entries of earlier levels must replay with the results that they once had.

// Leveled is an Inner that knows the level of the replicated format, which all members have. The
// level must be a part of its replicated state.
type Leveled interface {
	Level() int
}

// LevelOutOfOrder is the level from which keys with since are forgotten before an older key that
// must be kept. It equals lock.LevelObjects.
const LevelOutOfOrder = 3

// LevelPromises is the level from which a restore keeps every key that either cluster has promised, or is refused.
// It equals lock.LevelPromises.
const LevelPromises = 6

// levelVariants is the level from which kindVariant is applied. It equals lock.LevelWorkers.
const levelVariants = 7

// levelFencedVariants is the level from which a variant that is fenced off leaves its key unused. It equals
// lock.LevelSubscriptions.
const levelFencedVariants = 9

// reached reports whether the cluster has reached a level.
func (a *App) reached(level int) bool {
	inner, ok := a.inner.(Leveled)
	return ok && inner.Level() >= level
}

func (a *App) outOfOrder() bool { return a.reached(LevelOutOfOrder) }

// adopt adds the keys of another cluster, as if they were first used at entry e, the commit of the
// restore. It skips known keys. If the table has too little space, it skips the oldest keys. From
// LevelPromises on, a merger takes its place.
func (t *table) adopt(from *table, e raft.Entry) {
	t.floor = e.Index
	size := 0
	var unknown []record
	for r := range from.records() {
		if t.find(r.key) == nil {
			r.index, r.term, r.time = e.Index, e.Term, e.Time
			unknown = append(unknown, r)
			size += r.cost()
		}
	}
	for len(t.byKey)+len(unknown) > t.limits.Keys || t.bytes+size > t.limits.TableBytes {
		size -= unknown[0].cost()
		unknown = unknown[1:]
	}
	for _, r := range unknown {
		t.add(r)
	}
}
