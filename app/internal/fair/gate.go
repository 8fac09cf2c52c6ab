package fair

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// crowd is how many times a proposal in flight counts, because other devices admit theirs at the same time.
const crowd = 8

// ErrNoTurn means that the caller's time ended before its proposal was made.
var ErrNoTurn = errors.New("earlier changes of this device are not committed yet")

// ErrNoRoom means that the user has had its share.
var ErrNoRoom = errors.New("any room that is left is for programs that use less than this one and its shell or service")

// Claim is a user's wish for room.
type Claim struct {
	User []string // the user, and then the groups around it, from the smallest on
	Cost int
	// Name, if not empty, says what the proposal adds. Proposals in flight with one Name take room only once.
	Name string
	// Exists reports whether the replicated state has what the proposal would add. It then takes no room.
	Exists func() bool
	// Look reads the replicated state. held is what the state itself books to the user.
	Look func() (free, held int)
	// Lasts reports, after the proposal, whether the Gate should still book the cost to the user.
	Lasts func() bool
}

// ticket is a claim on its way through a Gate.
type ticket struct {
	Claim
	inFlight bool // it was admitted, and its proposal has not ended
}

// Gate applies the rule to the proposals of one device. It books only what users take from the reserve, so the
// limit of the pool bounds its memory. A restart forgets that, and gives each user one more share of what is left.
type Gate struct {
	Pool Pool

	mu       sync.Mutex
	line     []*ticket     // the calls of Pass, in order of arrival
	bookings []Claim       // those that ended within the reserve
	inFlight int           // the cost of the tickets in flight
	landed   chan struct{} // closed when a ticket leaves the line; nil while nobody waits
}

// Pass calls propose if the claim finds room, and otherwise returns ErrNoRoom. It waits while that depends on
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
	g.line = append(g.line, t)
	return t
}

// enter returns neither a channel nor an error if the proposal may be made.
func (g *Gate) enter(t *ticket) (wait <-chan struct{}, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.Exists() || g.isAdding(t.Name) {
		t.Cost = 0 // so that nobody waits behind it
		return nil, nil
	}
	if !g.hasTurn(t) {
		return g.nextLanding(), nil
	}
	free, own := t.Look()
	surelyFree := free - crowd*g.inFlight
	if surelyFree-t.Cost < g.Pool.Reserve {
		held := g.heldBy(t.User)
		held[0] += own
		if !g.Pool.Admits(free, t.Cost, held...) {
			return nil, ErrNoRoom
		}
		if !g.Pool.Admits(surelyFree, t.Cost, held...) {
			return g.nextLanding(), nil
		}
	}
	t.inFlight = true
	g.inFlight += t.Cost
	return nil, nil
}

// isAdding reports whether a proposal in flight has this name. The caller holds mu.
func (g *Gate) isAdding(name string) bool {
	return name != "" && slices.ContainsFunc(g.line, func(t *ticket) bool { return t.inFlight && t.Name == name })
}

// hasTurn keeps what is in flight small beside the reserve, however much room is free: any proposal may be delayed
// until other devices have taken all the rest. The caller holds mu.
func (g *Gate) hasTurn(t *ticket) bool {
	ownAhead := 0
	for _, earlier := range g.line[:slices.Index(g.line, t)] {
		if earlier.User[0] == t.User[0] {
			ownAhead += earlier.Cost
		}
	}
	return ownAhead < max(g.Pool.Reserve/crowd, 1) && g.inFlight < g.Pool.Reserve/2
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
	for _, t := range g.line {
		if t.inFlight {
			count(t.Claim)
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

func (g *Gate) leave(t *ticket) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.line = slices.DeleteFunc(g.line, func(other *ticket) bool { return other == t })
	if t.inFlight {
		g.inFlight -= t.Cost
		if free, _ := t.Look(); free < g.Pool.Reserve {
			g.bookings = append(g.bookings, t.Claim)
		}
	}
	if g.landed != nil {
		close(g.landed)
		g.landed = nil
	}
}
