package app

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/app/internal/fair"
)

// caller tells apart the programs that share a pool: a grant, or a process at the main socket.
type caller struct {
	grant   string
	process int32
}

func (c caller) String() string {
	if c.grant != "" {
		return "the grant " + c.grant
	}
	return fmt.Sprint("the process ", c.process)
}

// quota is the size of a pool. Any caller may fill the pool up to limit. The reserve of small comes on top, for callers
// that hold little.
type quota struct {
	limit int
	small fair.Pool
}

func (q quota) total() int { return q.limit + q.small.Reserve }

// pool shares out something scarce: slots, connections, bytes or turns. Among the waiting callers, the caller that
// holds least goes first, and callers that hold the same take turns. All methods may be called from any goroutine.
type pool struct {
	quota

	mu sync.Mutex
	// used is the sum of held. Only book changes the two.
	used int
	held map[caller]int
	// waiting has the waiting claims of each caller, oldest first.
	waiting map[caller][]*claim
	// turnOrder has the keys of waiting, in the order of their turns.
	turnOrder []caller
}

// claim is a request for a part of a pool. Once it is granted, it stands for that part.
type claim struct {
	pool   *pool
	caller caller
	size   int
	// granted is closed when a waiting claim gets its room. It is nil if the claim did not have to wait.
	granted chan struct{}
}

func newPool(q quota) *pool {
	return &pool{quota: q, held: map[caller]int{}, waiting: map[caller][]*claim{}}
}

// tryTake returns a claim if there is room at once, and otherwise nil.
func (p *pool) tryTake(who caller, size int) *claim {
	c := &claim{pool: p, caller: who, size: size}
	p.mu.Lock()
	defer p.mu.Unlock()
	// Only a small claim may overtake waiting claims. Otherwise new claims could starve them.
	mayGoFirst := len(p.turnOrder) == 0 || p.isSmall(c)
	if !mayGoFirst || !p.fits(c) {
		return nil
	}
	p.book(who, size)
	return c
}

// take waits for room until ctx ends. A size above the limit is served alone.
func (p *pool) take(ctx context.Context, who caller, size int) (*claim, error) {
	if c := p.tryTake(who, size); c != nil {
		return c, nil
	}
	c := &claim{pool: p, caller: who, size: size, granted: make(chan struct{})}
	p.enqueue(c)
	select {
	case <-c.granted:
		return c, nil
	case <-ctx.Done():
		// The claim may have been granted at the same moment, and free handles both cases.
		c.free()
		return nil, ctx.Err()
	}
}

// free gives a claim back, or withdraws a waiting claim. It does nothing for a nil claim, or when it is called again.
func (c *claim) free() {
	if c == nil {
		return
	}
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.dequeue(c) {
		p.book(c.caller, -c.size)
	}
	c.size = 0
	p.dispatch()
}

// blocksOthers reports whether another caller waits for room in the claim's pool.
func (c *claim) blocksOthers() bool {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.turnOrder, func(who caller) bool { return who != c.caller })
}

// inUse returns what all callers hold.
func (p *pool) inUse() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

func (p *pool) enqueue(c *claim) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting[c.caller]) == 0 {
		p.turnOrder = append(p.turnOrder, c.caller)
	}
	p.waiting[c.caller] = append(p.waiting[c.caller], c)
	p.dispatch()
}

// The callers of the following methods hold mu.

// isSmall reports whether a claim would fit into the reserve alone.
func (p *pool) isSmall(c *claim) bool {
	return p.small.Admits(p.small.Reserve, c.size, p.held[c.caller])
}

func (p *pool) fits(c *claim) bool {
	// An empty pool takes any claim. Otherwise a claim above the limit would wait for ever.
	return p.used == 0 || p.small.Admits(p.total()-p.used, c.size, p.held[c.caller])
}

func (p *pool) book(who caller, size int) {
	p.used += size
	p.held[who] += size
	if p.held[who] == 0 {
		delete(p.held, who)
	}
}

// dispatch grants waiting claims. It stops at the first claim that does not fit, so that smaller claims cannot starve
// that claim.
func (p *pool) dispatch() {
	for len(p.turnOrder) > 0 {
		who := slices.MinFunc(p.turnOrder, func(a, b caller) int { return cmp.Compare(p.held[a], p.held[b]) })
		c := p.waiting[who][0]
		if !p.fits(c) {
			return
		}
		p.dequeue(c)
		p.book(who, c.size)
		close(c.granted)
	}
}

// dequeue removes a claim from waiting, and reports whether it was there. If the caller has further claims, it moves to
// the end of turnOrder.
func (p *pool) dequeue(c *claim) bool {
	claims := p.waiting[c.caller]
	i := slices.Index(claims, c)
	if i < 0 {
		return false
	}
	p.turnOrder = slices.DeleteFunc(p.turnOrder, func(who caller) bool { return who == c.caller })
	if len(claims) == 1 {
		delete(p.waiting, c.caller)
		return true
	}
	p.waiting[c.caller] = slices.Delete(claims, i, i+1)
	p.turnOrder = append(p.turnOrder, c.caller)
	return true
}
