package fair

import (
	"testing"
)

// The manual gives these numbers.
func TestGreedyUsersThatAReserveOutlasts(t *testing.T) {
	for _, c := range []struct {
		pool          Pool
		first, greedy int
		small         int
	}{
		{Keys, 181, 90, 1},
		{Sessions, 8, 20, 1},
		{Locks, 4, 15, 1},
		{Objects, 2, 4, 1},
		{Queues, 2, 10, 1},
		{JobBytes, 5191, 255, 400},
	} {
		free := c.pool.Reserve
		for user := range c.greedy {
			held := 0
			for ; c.pool.Admits(free, 1, held); held++ {
				free--
			}
			if user == 0 && held != c.first {
				t.Errorf("%+v: the first user gets %d, want %d", c.pool, held, c.first)
			}
		}
		if !c.pool.Admits(free, c.small, 0) {
			t.Errorf("%+v: only %d are left", c.pool, free)
		}
	}
}
