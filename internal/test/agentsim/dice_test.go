package agentsim

import (
	"math/rand/v2"
	"sync"
	"time"
)

// dice is a seeded source of chance for many goroutines.
type dice struct {
	mu     sync.Mutex
	source *rand.Rand
}

func newDice(seed, stream uint64) *dice { return &dice{source: rand.New(rand.NewPCG(seed, stream))} }

// below returns a number from 0 to n-1.
func (d *dice) below(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.source.IntN(n)
}

func (d *dice) chance(percent int) bool { return d.below(100) < percent }

// upTo returns a whole number of milliseconds, at least one.
func (d *dice) upTo(most time.Duration) time.Duration {
	return time.Duration(1+d.below(int(most.Milliseconds()))) * time.Millisecond
}

func oneOf[T any](d *dice, choices ...T) T { return choices[d.below(len(choices))] }
