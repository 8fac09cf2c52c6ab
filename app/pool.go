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

// quota is the size of a pool. Anyone may fill it up to limit. The reserve of small comes on top of that.
type quota struct {
	limit int
	small fair.Pool
}

func (q quota) total() int { return q.limit + q.small.Reserve }

// pool shares out something scarce: slots, connections, bytes or turns. Of the callers that wait, the one that
// holds least goes first, and equal ones take turns. All methods may be called from any goroutine.
type pool struct {
	quota

	mu      sync.Mutex
	used    int
	held    map[caller]int
	waiting map[caller][]*claim // oldest first
	line    []caller            // the keys of waiting, in the order of their turns
}

// claim is a request for a part of a pool, and then that part.
type claim struct {
	pool    *pool
	caller  caller
	size    int
	granted chan struct{} // nil if it did not have to wait
}

func newPool(q quota) *pool {
	return &pool{quota: q, held: map[caller]int{}, waiting: map[caller][]*claim{}}
}

// tryTake returns nil if take would have to wait.
func (p *pool) tryTake(who caller, size int) *claim {
	c := &claim{pool: p, caller: who, size: size}
	p.mu.Lock()
	defer p.mu.Unlock()
	mayGoFirst := len(p.line) == 0 || p.isSmall(c)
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
		c.free()
		return nil, ctx.Err()
	}
}

// free gives a claim back, or withdraws one that waits. It does nothing for nil, or a second time.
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

// isInTheWay reports whether another caller waits for room.
func (c *claim) isInTheWay() bool {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.line, func(who caller) bool { return who != c.caller })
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
		p.line = append(p.line, c.caller)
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
	return p.used == 0 || p.small.Admits(p.total()-p.used, c.size, p.held[c.caller])
}

func (p *pool) book(who caller, size int) {
	p.used += size
	p.held[who] += size
	if p.held[who] == 0 {
		delete(p.held, who)
	}
}

// dispatch stops at the first claim that does not fit, so that smaller ones cannot starve it.
func (p *pool) dispatch() {
	for len(p.line) > 0 {
		who := slices.MinFunc(p.line, func(a, b caller) int { return cmp.Compare(p.held[a], p.held[b]) })
		c := p.waiting[who][0]
		if !p.fits(c) {
			return
		}
		p.dequeue(c)
		p.book(who, c.size)
		close(c.granted)
	}
}

// dequeue reports whether the claim was waiting. Its caller then goes to the end of the line.
func (p *pool) dequeue(c *claim) bool {
	claims := p.waiting[c.caller]
	i := slices.Index(claims, c)
	if i < 0 {
		return false
	}
	p.line = slices.DeleteFunc(p.line, func(who caller) bool { return who == c.caller })
	if len(claims) == 1 {
		delete(p.waiting, c.caller)
		return true
	}
	p.waiting[c.caller] = slices.Delete(claims, i, i+1)
	p.line = append(p.line, c.caller)
	return true
}
