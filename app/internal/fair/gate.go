package fair

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// crowd is how many times a proposal in flight counts, because other devices admit theirs at the same time.
// Proposals that are delayed while other devices take all other room still land in the reserve.
const crowd = 8

// ErrNoRoom means that the user has had its share.
var ErrNoRoom = errors.New("any room that is left is for programs that use less than this one and its shell or service")

// Claim is a user's wish for room.
type Claim struct {
	User []string // the user, and then the groups around it, from the smallest on
	Cost int
	// Look reads the replicated state. held is what the state itself books to the user.
	Look func() (free, held int)
	// Lasts reports, after the proposal, whether the Gate should still book the cost to the user.
	Lasts func() bool
}

type booking struct {
	Claim
	inFlight bool
}

// Gate applies the rule to the proposals of one device. It books only what users take from the reserve, so the
// limit of the pool bounds its memory. A restart forgets that, and gives each user one more share of what is left.
type Gate struct {
	Pool Pool

	mu       sync.Mutex
	bookings []*booking
	inFlight int           // the cost of the admitted proposals that have not ended
	landed   chan struct{} // closed when one of them ends; nil while nobody waits
}

// Pass calls propose if the claim finds room, and otherwise returns ErrNoRoom. It waits while that depends on
// proposals in flight.
func (g *Gate) Pass(ctx context.Context, c Claim, propose func() error) error {
	b := &booking{Claim: c, inFlight: true}
	for {
		wait, err := g.enter(b)
		if err != nil {
			return err
		}
		if wait == nil {
			break
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return ErrNoRoom
		}
	}
	defer g.leave(b)
	return propose()
}

// enter returns neither a channel nor an error if it has admitted the claim.
func (g *Gate) enter(b *booking) (wait <-chan struct{}, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	free, own := b.Look()
	surelyFree := free - crowd*g.inFlight
	if surelyFree-b.Cost < g.Pool.Reserve {
		held := g.heldBy(b.User)
		held[0] += own
		if !g.Pool.Admits(free, b.Cost, held...) {
			return nil, ErrNoRoom
		}
		if !g.Pool.Admits(surelyFree, b.Cost, held...) {
			return g.nextLanding(), nil
		}
		g.bookings = append(g.bookings, b)
	}
	g.inFlight += b.Cost
	return nil, nil
}

// heldBy returns what is booked to a user and to each of its groups. The caller holds mu.
func (g *Gate) heldBy(user []string) []int {
	g.bookings = slices.DeleteFunc(g.bookings, func(b *booking) bool { return !b.inFlight && !b.Lasts() })
	held := make([]int, len(user))
	for _, b := range g.bookings {
		for i := range min(len(user), len(b.User)) {
			if user[i] == b.User[i] {
				held[i] += b.Cost
			}
		}
	}
	return held
}

// nextLanding is for a caller that holds mu.
func (g *Gate) nextLanding() <-chan struct{} {
	if g.landed == nil {
		g.landed = make(chan struct{})
	}
	return g.landed
}

func (g *Gate) leave(b *booking) {
	g.mu.Lock()
	defer g.mu.Unlock()
	b.inFlight = false
	g.inFlight -= b.Cost
	if g.landed != nil {
		close(g.landed)
		g.landed = nil
	}
}
