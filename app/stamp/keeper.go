package stamp

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	// callTimeout is how long a member that is off holds up a question that no other member answers.
	callTimeout = 4 * time.Second
	// askEvery is the least time between two rounds of questions about one clock, in milliseconds.
	askEvery = raft.Time(60 * 1000)
)

// Peers are the other members of the cluster.
type Peers interface {
	Others(ctx context.Context) []raft.NodeID
	// Call returns what Keeper.Serve answers on that device.
	Call(ctx context.Context, to raft.NodeID, question []byte) ([]byte, error)
}

type question struct {
	Wanted Clock `cbor:"1,keyasint,omitempty"`
	// AskBack makes the peer read the caller's clock before it answers.
	AskBack bool `cbor:"2,keyasint,omitempty"`
}

// Keeper fills the Book of a device by calls to its peers. Any goroutine may call its methods.
type Keeper struct {
	own   Clock
	now   func() raft.Time
	peers Peers

	mu   sync.Mutex
	book *Book
	// rounds has the rounds that began within the last askEvery.
	rounds map[Clock]round
}

// round is one question to all peers.
type round struct {
	began   raft.Time
	settled <-chan struct{}
}

// NewKeeper returns the Keeper of a device. now reads its clock, which must count the time of a suspend.
func NewKeeper(own Clock, now func() raft.Time, peers Peers) *Keeper {
	return &Keeper{own: own, now: now, peers: peers, book: NewBook(own), rounds: map[Clock]round{}}
}

// Now returns the time on this device's clock.
func (k *Keeper) Now() Stamp { return Stamp{k.own, k.now()} }

// SurelyPassed returns how much time has at least passed since a Stamp.
func (k *Keeper) SurelyPassed(since Stamp) raft.Time {
	if since.Clock != k.own {
		return 0
	}
	return max(k.now(), since.Time) - since.Time
}

// Share has the peers read this device's clock, so that its deadlines outlast the device. Share waits for half of the
// peers.
func (k *Keeper) Share(ctx context.Context) {
	select {
	case <-k.askAll(ctx, k.own, func(answers, peers int) bool { return 2*answers >= peers }):
	case <-ctx.Done():
	}
}

// Follow begins to ask for a clock that is unknown here, so that the clock stays known after the devices that know it
// are gone.
func (k *Keeper) Follow(ctx context.Context, c Clock) {
	if !k.knows(c) {
		k.askFor(ctx, c)
	}
}

// IsAhead reports whether a time is known to lie in the future. It asks the peers before it returns false for another
// device's clock.
func (k *Keeper) IsAhead(ctx context.Context, s Stamp) (bool, error) {
	if ahead := k.isAhead(s); ahead || s.Clock == k.own {
		return ahead, nil
	}
	// Two rounds are needed, because the first may have begun while this device was cut off.
	for range 2 {
		select {
		case <-k.askFor(ctx, s.Clock):
		case <-ctx.Done():
			return false, fmt.Errorf("ask the other devices for the time: %w", ctx.Err())
		}
	}
	return k.isAhead(s), nil
}

func (k *Keeper) isAhead(s Stamp) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.book.IsAhead(s, k.now())
}

func (k *Keeper) knows(c Clock) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, known := k.book.Latest(c, k.now())
	return known
}

// askFor asks the peers about a clock. For an unknown clock, the channel is closed at the first reading. For a known
// clock all answers are awaited, because any peer may have a better reading.
func (k *Keeper) askFor(ctx context.Context, c Clock) <-chan struct{} {
	wasKnown := k.knows(c)
	return k.askAll(ctx, c, func(int, int) bool { return !wasKnown && k.knows(c) })
}

// askAll begins a round about a clock, or joins the last round. The channel is closed when the answers are enough, or
// when no more will come.
func (k *Keeper) askAll(ctx context.Context, c Clock, enough func(answers, peers int) bool) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.now()
	maps.DeleteFunc(k.rounds, func(_ Clock, r round) bool { return now > r.began+askEvery })
	if r, recent := k.rounds[c]; recent {
		return r.settled
	}
	settled := make(chan struct{})
	settle := sync.OnceFunc(func() { close(settled) })
	k.rounds[c] = round{began: now, settled: settled}
	go func() {
		defer settle()
		// The round outlives the caller's context, because later callers share the round.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
		defer cancel()
		peers := k.peers.Others(ctx)
		results := make(chan error, len(peers))
		for _, peer := range peers {
			go func() { results <- k.ask(ctx, peer, question{Wanted: c, AskBack: c == k.own}) }()
		}
		answers := 0
		for range peers {
			if <-results == nil {
				answers++
			}
			if enough(answers, len(peers)) {
				settle()
			}
		}
		// A round that has reached less than half of the peers is forgotten, so that the next caller asks again.
		if 2*answers < len(peers) {
			k.mu.Lock()
			defer k.mu.Unlock()
			delete(k.rounds, c)
		}
	}()
	return settled
}

func (k *Keeper) ask(ctx context.Context, peer raft.NodeID, q question) error {
	body, err := wire.Marshal(q)
	if err != nil {
		return fmt.Errorf("encode a question for the time: %w", err)
	}
	// The time is read before the call. A later time would make the peer's clock seem earlier than it is, and a passed
	// deadline could seem ahead.
	asked := k.now()
	body, err = k.peers.Call(ctx, peer, body)
	if err != nil {
		return fmt.Errorf("ask %s for the time: %w", peer, err)
	}
	var answer []Stamp
	if err := wire.Unmarshal(body, &answer); err != nil {
		return fmt.Errorf("read the time of %s: %w", peer, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.book.Learn(answer, asked)
	return nil
}

// Serve answers the question of another Keeper.
func (k *Keeper) Serve(ctx context.Context, from raft.NodeID, body []byte) ([]byte, error) {
	var q question
	if err := wire.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("read a question for the time: %w", err)
	}
	if q.AskBack {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		if err := k.ask(ctx, from, question{}); err != nil {
			return nil, err
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return wire.Marshal(k.book.Answer(q.Wanted, k.now()))
}
