// Package fair decides who gets the last room of a resource that all programs of a cluster use.
//
// There is one rule, Pool.Admits: a user must leave free a multiple of what it holds, or else the whole reserve. So
// the reserve is closed to whoever holds much, and each further user can take only a fraction of what is left of it.
//
// An agent applies the rule before it proposes (Gate), because only the agent knows its callers, and because members
// of earlier releases must compute the same result for each command. The state machines have only a hard limit.
package fair

// Level is the level of the cluster from which each hard limit grows by a reserve. It equals lock.LevelReserves.
const Level = 6

// Pool is a resource, counted in its own unit.
type Pool struct {
	Reserve int // for small users; a constant of the format
	Factor  int // how many times what it holds a user must leave free
}

// The pools.
var (
	Keys     = Pool{Reserve: 6144, Factor: 16} // idempotency keys that must be kept
	Sessions = Pool{Reserve: 128, Factor: 16}
	Locks    = Pool{Reserve: 64, Factor: 16}
	Objects  = Pool{Reserve: 16, Factor: 8}
	Queues   = Pool{Reserve: 32, Factor: 16}
	// The factor of JobBytes leaves room for a short job after all other queues have taken what they may.
	JobBytes = Pool{Reserve: 1 << 20, Factor: 100}
)

// groupSize is about how many greedy users it takes to use up the share of their group.
const groupSize = 4

// Extra returns what a level adds to the hard limit of the earlier ones.
func (p Pool) Extra(level int) int {
	if level < Level {
		return 0
	}
	return p.Reserve
}

// kept returns the size of the reserve. Below Level it is taken from the room of large users, so it is smaller.
func (p Pool) kept(level int) int { return max(p.Extra(level), p.Reserve/2) }

// Admits reports whether a user may take cost out of the room that is free below the hard limit. held has what the
// user holds, and then what each group around it holds, from the smallest group on.
func (p Pool) Admits(level, free, cost int, held ...int) bool {
	mustLeave := 0
	factor := p.Factor
	for _, h := range held {
		beyondFirst := min(h+cost-1, p.Reserve) // the bound prevents an overflow with 32 bits
		mustLeave = max(mustLeave, factor*beyondFirst)
		factor = max(factor/groupSize, 1)
	}
	return free-cost >= min(mustLeave, p.kept(level))
}
