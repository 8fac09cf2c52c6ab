// Package fair decides who gets the last room of a resource that all programs use.
//
// There is one rule, Pool.Admits: a user must leave free a multiple of what it holds, or else the whole reserve. So
// the reserve is closed to whoever holds much, and each further user can take only a fraction of what is left of it.
//
// For the replicated state, an agent applies the rule before it proposes (Gate). Only the agent knows its callers, and
// members of every release must compute the same result for each command. So these reserves lie within the hard limits.
// From lock.LevelBatches on, those of sessions, locks, objects and queues are the released constants plus the reserves,
// which makes these four reserves constants of the format.
package fair

// Pool is a resource, counted in its own unit.
type Pool struct {
	Reserve int // the last room, which is for small users
	Factor  int // how many times what it holds a user must leave free
}

// The pools of the replicated state.
var (
	Keys     = Pool{Reserve: 3072, Factor: 16} // idempotency keys that must be kept
	Sessions = Pool{Reserve: 64, Factor: 8}
	Locks    = Pool{Reserve: 32, Factor: 8}
	Objects  = Pool{Reserve: 6, Factor: 4}
	Queues   = Pool{Reserve: 16, Factor: 8}
	// The factor of JobBytes leaves room for a short job after all other queues have taken what they may.
	JobBytes = Pool{Reserve: 512 << 10, Factor: 100}
)

// groupSize is about how many greedy users it takes to use up the share of their group.
const groupSize = 4

// Admits reports whether a user may take cost out of the room that is free below the hard limit. held has what the
// user holds, and then what each group around it holds, from the smallest group on.
func (p Pool) Admits(free, cost int, held ...int) bool {
	mustLeave := 0
	factor := p.Factor
	for _, h := range held {
		beyondFirst := min(h+cost-1, p.Reserve) // the bound prevents an overflow with 32 bits
		mustLeave = max(mustLeave, factor*beyondFirst)
		factor = max(factor/groupSize, 1)
	}
	return free-cost >= min(mustLeave, p.Reserve)
}
