// Package fair decides who gets the last room of a resource that all programs use.
//
// There is one rule, Pool.Admits: a user must leave free a multiple of what it holds, or else the whole reserve. So a
// user that holds much gets nothing of the reserve, and each further user gets only a fraction of the rest.
//
// For the replicated state, an agent applies the rule before it proposes (Gate). The state machine cannot apply the
// rule, because only the agent knows its callers, and members of every release must compute the same result for each
// command. So the reserves lie within the hard limits. From lock.LevelBatches on, the hard limits of sessions, locks,
// objects and queues are the released constants plus the reserves. These four reserves are therefore constants of the
// format. So is JobBytes, which the state machine applies to subscriptions, because it knows those users.
//
// # Users
//
// A grant is one user, with all of its processes. At the main socket each process is a user, and the processes of one
// Unix session form a group, which gets only a few users' shares. For idempotency keys, the main socket of a device
// gets at most half of what is left of the reserve. For the space of queue jobs, each queue is a user. Each agent books
// what the programs of its own device take, and starts anew after a restart. The objects of a grant and the space of
// a queue are always booked in full.
//
// By the time a delayed change arrives, only the reserve may be left. So a user's further changes wait while its
// changes in flight add up to an eighth of the reserve, and those of a whole device wait at half of the reserve.
package fair

// Pool is a resource, counted in its own unit.
type Pool struct {
	// Reserve is the amount of room that is kept for small users.
	Reserve int
	// A user must leave free Factor times what it holds.
	Factor int
}

// The pools of the replicated state.
var (
	// Keys counts the idempotency keys that must be kept.
	Keys     = Pool{Reserve: 3072, Factor: 16}
	Sessions = Pool{Reserve: 64, Factor: 8}
	Locks    = Pool{Reserve: 32, Factor: 8}
	Objects  = Pool{Reserve: 6, Factor: 4}
	Queues   = Pool{Reserve: 16, Factor: 8}
	// The factor of JobBytes leaves room for a short job after all other queues have taken what they may.
	JobBytes = Pool{Reserve: 512 << 10, Factor: 100}
)

// groupSize is about how many greedy users it takes to use up the share of their group.
const groupSize = 4

// Admits reports whether a user may take cost out of the room that is free below the hard limit. held[0] is what the
// user holds. The further elements are what each of the user's groups holds, from the smallest group on.
func (p Pool) Admits(free, cost int, held ...int) bool {
	mustLeave := 0
	factor := p.Factor
	for _, h := range held {
		// The first unit does not count, so a new user whose groups hold nothing either may take the very last unit.
		// The upper bound prevents an overflow with 32 bits.
		beyondFirst := min(h+cost-1, p.Reserve)
		mustLeave = max(mustLeave, factor*beyondFirst)
		factor = max(factor/groupSize, 1)
	}
	return free-cost >= min(mustLeave, p.Reserve)
}
