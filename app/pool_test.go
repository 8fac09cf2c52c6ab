package app

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/internal/fair"
)

// ask requests a claim like take, but does not wait until the claim is granted.
func (p *pool) ask(who caller, size int) *claim {
	if c := p.tryTake(who, size); c != nil {
		return c
	}
	c := &claim{pool: p, caller: who, size: size, granted: make(chan struct{})}
	p.enqueue(c)
	return c
}

func (c *claim) isGranted() bool {
	select {
	case <-c.granted:
		return true
	default:
		return c.granted == nil
	}
}

func (p *pool) waiters() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, claims := range p.waiting {
		n += len(claims)
	}
	return n
}

func TestPoolKeepsItsAccounts(t *testing.T) {
	q := quota{100, fair.Pool{Reserve: 20, Factor: 3}}
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		p := newPool(q)
		var claims []*claim
		for step := 0; step < 300 || len(claims) > 0; step++ {
			if step < 300 && rng.IntN(5) < 3 {
				claims = append(claims, p.ask(caller{process: rng.Int32N(3)}, 1+rng.IntN(30)))
			} else if len(claims) > 0 {
				i := rng.IntN(len(claims))
				claims[i].free()
				claims = slices.Delete(claims, i, i+1)
			}
			held := 0
			for _, c := range claims {
				if c.isGranted() {
					held += c.size
				}
			}
			if held != p.used || held > q.total() {
				t.Fatalf("seed %d: the claims hold %d, and the pool counts %d", seed, held, p.used)
			}
			if p.waiters() > 0 && held+30 <= q.limit {
				t.Fatalf("seed %d: claims wait although only %d are held", seed, held)
			}
			small := p.tryTake(caller{grant: "small"}, 2)
			if small == nil {
				t.Fatalf("seed %d: three greedy callers leave no room for a small one", seed)
			}
			small.free()
		}
		if len(p.held)+len(p.waiting)+len(p.turnOrder) != 0 {
			t.Fatalf("seed %d: the pool remembers callers: %+v", seed, p)
		}
	}
}

func TestPoolServesWhoeverHoldsLeast(t *testing.T) {
	greedy := caller{grant: "greedy"}
	// With a limit of 1, the greedy caller holds nothing once it has freed its claim, and its turn comes first. With a
	// limit of 2 it still holds a claim then, so the modest caller goes first.
	for limit, want := range map[int]int{1: 1, 2: 0} {
		p := newPool(quota{limit: limit})
		var claims []*claim
		for range 100 {
			claims = append(claims, p.ask(greedy, 1))
		}
		modest := p.ask(caller{grant: "modest"}, 1)
		overtaken := slices.IndexFunc(claims, func(c *claim) bool {
			c.free()
			return modest.isGranted()
		})
		if overtaken != want {
			t.Errorf("with a limit of %d, the modest caller waits for %d of the queued claims, want %d", limit, overtaken, want)
		}
	}
}
