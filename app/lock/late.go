package lock

import (
	"context"
	"errors"
)

// Fence encodes a command that changes nothing. Once it is committed, no earlier incarnation of the agent that
// has proposed it can release a lock any more.
func Fence(held Held) ([]byte, error) { return encode(fenceOf(held)) }

func fenceOf(held Held) record { return Expiry{locks: []Held{held}, fence: true}.record() }

// NeedsFence reports whether the agent must commit a Fence before it answers a late renewal. That is so unless
// it has taken the lock itself, or has committed one before.
func (h *Holder) NeedsFence(lock Held) bool {
	return !h.fenced && h.state.Lock(lock.Name).Agent != h.start.Agent
}

// Fenced notes that a Fence of this agent was applied.
func (h *Holder) Fenced() { h.fenced = true }

// RenewLate is Renew for a caller that may get the answer after the deadline of its Tenure, and whose program
// is frozen from then on. After a restart of the agent, the first call writes to the cards.
func (a *Agent) RenewLate(ctx context.Context, held Held) (Lock, error) {
	a.mu.Lock()
	needed := a.holder.Claim(held, a.now()) && a.holder.NeedsFence(held)
	a.mu.Unlock()
	if needed {
		if err := a.propose(ctx, fenceOf(held)); err != nil && !errors.Is(err, ErrLost) {
			return Lock{}, err
		}
		a.mu.Lock()
		a.holder.Fenced()
		a.mu.Unlock()
	}
	return a.Renew(ctx, held)
}
