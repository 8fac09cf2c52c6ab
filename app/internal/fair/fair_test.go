package fair

import (
	"testing"
)

// The manual gives these numbers. A user stops when what is left is less than Factor times what it holds, so the first
// user gets about Reserve/(Factor+1).
func TestGreedyUsersThatAReserveOutlasts(t *testing.T) {
	for name, c := range map[string]struct {
		pool Pool
		// first is what the first greedy user gets, and greedy is the number of such users.
		first, greedy int
		// small is the cost that a new user must still be able to take afterwards.
		small int
	}{
		"keys":          {pool: Keys, first: 181, greedy: 90, small: 1},
		"sessions":      {pool: Sessions, first: 8, greedy: 20, small: 1},
		"locks":         {pool: Locks, first: 4, greedy: 15, small: 1},
		"objects":       {pool: Objects, first: 2, greedy: 4, small: 1},
		"queues":        {pool: Queues, first: 2, greedy: 10, small: 1},
		"bytes of jobs": {pool: JobBytes, first: 5191, greedy: 255, small: 400},
	} {
		free := c.pool.Reserve
		for user := range c.greedy {
			held := 0
			for ; c.pool.Admits(free, 1, held); held++ {
				free--
			}
			if user == 0 && held != c.first {
				t.Errorf("%s: the first user gets %d, want %d", name, held, c.first)
			}
		}
		if !c.pool.Admits(free, c.small, 0) {
			t.Errorf("%s: only %d are left after %d greedy users, want room for %d", name, free, c.greedy, c.small)
		}
	}
}
