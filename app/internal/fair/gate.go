package fair

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// inFlightWeight is how many times a proposal in flight counts, because other devices admit their proposals at the same
// time.
const inFlightWeight = 8

// ErrNoTurn means that the caller's time ended before its proposal was made.
var ErrNoTurn = errors.New("earlier changes of this device are not committed yet")

// ErrNoRoom means that the user has had its share.
var ErrNoRoom = errors.New("any room that is left is for programs that use less than this one and its shell or service")

// Claim is a user's request for room.
type Claim struct {
	// User names the user, and then the user's groups, from the smallest group on.
	User []string
	Cost int
	// Name, if not empty, says what the proposal adds. Proposals in flight with the same Name take room only once.
	Name string
	// Exists reports whether the replicated state has what the proposal would add. Such a proposal takes no room.
	Exists func() bool
	// Look reads the replicated state. held is what the state itself books to the user.
	Look func() (free, held int)
	// Lasts reports, after the proposal, whether the Gate should still book the cost to the user.
	Lasts func() bool
}

// ticket is a claim on its way through a Gate.
type ticket struct {
	Claim
	// inFlight means that the claim was admitted, and that its proposal has not ended.
	inFlight bool
}

// Gate applies Pool.Admits to the proposals of one device. It books only what users take from the reserve, so the limit
// of the pool bounds its memory. A restart loses the bookings, and so gives each user one more share of what is left.
type Gate struct {
	Pool Pool

	// mu guards the fields below.
	mu sync.Mutex
	// tickets has an element for each running call of Pass, in order of arrival.
	tickets []*ticket
	// bookings has the claims that ended while less than the reserve was free. leave adds a claim, and heldBy removes
	// it once its Lasts is false.
	bookings []Claim
	// inFlight is the total cost of the tickets in flight.
	inFlight int
	// ticketLeft is closed when the next ticket leaves. It is nil while nobody waits.
	ticketLeft chan struct{}
}

// Pass calls propose if the claim finds room, and otherwise returns ErrNoRoom. Pass waits while the decision depends on
// proposals in flight, and returns ErrNoTurn if ctx ends first.
func (g *Gate) Pass(ctx context.Context, c Claim, propose func() error) error {
	if c.Exists() {
		return propose()
	}
	t := g.arrive(c)
	defer g.leave(t)
	for {
		wait, err := g.enter(t)
		if err != nil {
			return err
		}
		if wait == nil {
			return propose()
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return ErrNoTurn
		}
	}
}

func (g *Gate) arrive(c Claim) *ticket {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := &ticket{Claim: c}
	g.tickets = append(g.tickets, t)
	return t
}

// enter decides on a ticket. It returns an error for a refusal, a channel if the caller must wait and ask again, and
// neither if the proposal may be made.
func (g *Gate) enter(t *ticket) (wait <-chan struct{}, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.Exists() || g.isAdding(t.Name) {
		// The ticket takes no room, so hasTurn must not make later tickets wait for it.
		t.Cost = 0
		return nil, nil
	}
	if !g.hasTurn(t) {
		return g.nextDeparture(), nil
	}
	free, own := t.Look()
	surelyFree := free - inFlightWeight*g.inFlight
	if surelyFree-t.Cost < g.Pool.Reserve {
		held := g.heldBy(t.User)
		held[0] += own
		if !g.Pool.Admits(free, t.Cost, held...) {
			return nil, ErrNoRoom
		}
		// The claim fits only if the proposals in flight take less than is assumed here. Waiting for them avoids a
		// false refusal.
		if !g.Pool.Admits(surelyFree, t.Cost, held...) {
			return g.nextDeparture(), nil
		}
	}
	t.inFlight = true
	g.inFlight += t.Cost
	return nil, nil
}

// isAdding reports whether a proposal in flight has this name. The caller holds mu.
func (g *Gate) isAdding(name string) bool {
	return name != "" && slices.ContainsFunc(g.tickets, func(t *ticket) bool { return t.inFlight && t.Name == name })
}

// hasTurn reports whether few enough proposals are in flight, of this user and in total. The bound applies however much
// room is free, because any proposal may be delayed until other devices have taken everything but the reserve. The
// caller holds mu.
func (g *Gate) hasTurn(t *ticket) bool {
	ownAhead := 0
	for _, earlier := range g.tickets[:slices.Index(g.tickets, t)] {
		if earlier.User[0] == t.User[0] {
			ownAhead += earlier.Cost
		}
	}
	return ownAhead < max(g.Pool.Reserve/inFlightWeight, 1) && g.inFlight < g.Pool.Reserve/2
}

// heldBy returns what a user and each of its groups have booked or in flight. The caller holds mu.
func (g *Gate) heldBy(user []string) []int {
	held := make([]int, len(user))
	count := func(c Claim) {
		for i := range min(len(user), len(c.User)) {
			if user[i] == c.User[i] {
				held[i] += c.Cost
			}
		}
	}
	g.bookings = slices.DeleteFunc(g.bookings, func(c Claim) bool { return !c.Lasts() })
	for _, c := range g.bookings {
		count(c)
	}
	for _, t := range g.tickets {
		if t.inFlight {
			count(t.Claim)
		}
	}
	return held
}

// nextDeparture returns a channel that is closed when the next ticket leaves. The caller holds mu.
func (g *Gate) nextDeparture() <-chan struct{} {
	if g.ticketLeft == nil {
		g.ticketLeft = make(chan struct{})
	}
	return g.ticketLeft
}

func (g *Gate) leave(t *ticket) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets = slices.DeleteFunc(g.tickets, func(other *ticket) bool { return other == t })
	if t.inFlight {
		g.inFlight -= t.Cost
		if free, _ := t.Look(); free < g.Pool.Reserve {
			g.bookings = append(g.bookings, t.Claim)
		}
	}
	if g.ticketLeft != nil {
		close(g.ticketLeft)
		g.ticketLeft = nil
	}
}
