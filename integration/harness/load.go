package harness

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// outcome is the answer to a proposal.
type outcome int

const (
	Acknowledged outcome = iota // committed at an index
	Refused                     // has no effect and will have none
	Unknown                     // may take effect, at most once
)

// Proposal is one proposed command with its answer.
type Proposal struct {
	Command    string
	Asked, Got time.Time
	Outcome    outcome
	Index      uint64 // for Acknowledged
	Err        error  // for Refused and Unknown
}

// Load proposes commands on each device, one at a time, and records the answers.
type Load struct {
	stop context.CancelFunc
	done sync.WaitGroup

	mu        sync.Mutex
	proposals []Proposal
	acked     map[int]int // by device
}

const (
	// ProposeEvery keeps the load of one device low. The tests check correctness and not
	// throughput.
	ProposeEvery = 50 * time.Millisecond
	// proposeTimeout is longer than the agent's own deadline of about 10 s, because the agent's
	// answer is more precise.
	proposeTimeout = 15 * time.Second
)

// StartLoad starts one proposer for each device.
func StartLoad(t testing.TB, agents []*Agent) *Load {
	return StartProposers(t, len(agents), func(ctx context.Context, l *Load, i int) { l.run(ctx, agents[i]) })
}

// StartProposers starts a load of n proposers. Each calls Record with its answers, and returns when ctx ends.
func StartProposers(t testing.TB, n int, proposer func(ctx context.Context, l *Load, i int)) *Load {
	ctx, stop := context.WithCancel(context.Background())
	l := &Load{stop: stop, acked: make(map[int]int)}
	for i := range n {
		l.done.Go(func() { proposer(ctx, l, i) })
	}
	t.Cleanup(l.End)
	return l
}

// End stops the load and waits for the last answers.
func (l *Load) End() {
	l.stop()
	l.done.Wait()
}

func (l *Load) run(ctx context.Context, a *Agent) {
	tick := time.NewTicker(ProposeEvery)
	defer tick.Stop()
	for seq := 1; ; seq++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		l.propose(a, fmt.Sprintf("load %s %d", a.Name(), seq))
	}
}

func (l *Load) propose(a *Agent, command string) {
	ctx, cancel := context.WithTimeout(context.Background(), proposeTimeout*Slowness)
	defer cancel()
	p := Proposal{Command: command, Asked: time.Now()}
	applied, err := a.Client.Propose(ctx, []byte(command))
	p.Got, p.Outcome, p.Index, p.Err = time.Now(), OutcomeOf(err), applied.Index, err
	l.Record(a.Number, p)
}

// Record notes the answer that a device has given.
func (l *Load) Record(device int, p Proposal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.proposals = append(l.proposals, p)
	if p.Outcome == Acknowledged {
		l.acked[device]++
	}
}

func OutcomeOf(err error) outcome {
	var answer *client.Error
	switch {
	case err == nil:
		return Acknowledged
	case errors.Is(err, client.ErrUnreachable):
		return Refused
	case errors.As(err, &answer):
		switch answer.Code {
		case api.CodeNoLeader, api.CodeNotFounded, api.CodeStopping, api.CodeTooMany, api.CodeLogFull:
			return Refused
		}
	}
	return Unknown
}

// SoFar returns a copy of the answered proposals.
func (l *Load) SoFar() []Proposal {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]Proposal(nil), l.proposals...)
}

func (l *Load) ackedOn(device int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked[device]
}

func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
