package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// trustName is the file in the data directory that keeps which devices were removed as stolen, how
// often the invitation was replaced, and when the members joined.
const trustName = "trust"

// damagedTrustName keeps a file trustName that this version could not read.
const damagedTrustName = "trust.damaged"

const (
	// maxBlocked is how many devices may be shut out. More are refused.
	maxBlocked = 32
	// maxTrustFile is the most bytes that are read of the file.
	maxTrustFile = 16 << 10
	// A change is sent to all members tellTrust times, every tellTrustEvery, because packets may be
	// lost. Later the change is sent at the beginning of each new session.
	tellTrustEvery = 2 * time.Second
	tellTrust      = 3
	// maxTrustEvents is how many sessions and reports wait to be handled. Further ones are
	// dropped.
	maxTrustEvents = 64
)

var errTooManyBlocked = fmt.Errorf("%d devices are shut out, and there is no room for more", maxBlocked)

// trustEvent is a new session with a device, or its report.
type trustEvent struct {
	from   raft.NodeID
	report []byte // nil for a session
}

// gate exchanges the trustState of a running device with the other members.
type gate struct {
	device  *device
	events  chan trustEvent // at most maxTrustEvents
	changed wakeup          // the state is to be told to all members
	unsaved wakeup          // the state is to be stored; run alone wakes and closes it

	changing sync.Mutex // held while the state is replaced; taken before mu
	saving   sync.Mutex // held while the state is stored, which a stuck disk can delay for long; taken before mu
	inFile   seal.Key   // last invitation that this agent read from the key file or wrote to it; guarded by saving

	mu      sync.Mutex // held for moments only: the server's loop takes it
	state   trustState
	members []raft.NodeID
	former  []raft.NodeID // the last that were removed since the start, at most maxBlocked
}

// newGate returns the gate of a device. A damaged file does not stop the device.
func newGate(d *device, invitation seal.Key) *gate {
	g := &gate{device: d, events: make(chan trustEvent, maxTrustEvents), changed: newWakeup(), unsaved: newWakeup(), inFile: invitation}
	var err error
	if g.state, err = readTrust(d.cfg.DataDir, invitation); err != nil {
		d.log.Error("the list of stolen devices is lost until another member sends it, and so are the times at which members joined",
			"error", errors.Join(err, keepDamagedTrust(d.cfg.DataDir)))
	}
	return g
}

// keepDamagedTrust links the file instead of renaming it, because a missing file would hide the damage
// from the next start.
func keepDamagedTrust(dir string) error {
	kept := filepath.Join(dir, damagedTrustName)
	_ = os.Remove(kept) // if an older one remains, Link fails
	return os.Link(filepath.Join(dir, trustName), kept)
}

// later queues an event of a member. It never blocks.
func (g *gate) later(e trustEvent) {
	if !g.trusts(e.from) {
		return
	}
	select {
	case g.events <- e:
	default:
	}
}

// trusts reports whether a device is a member that was not removed as stolen.
func (g *gate) trusts(id raft.NodeID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.members, id) && g.state.Blocked[id]%2 == 0
}

func (g *gate) current() trustState {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state
}

// currentMembers returns the members of the configuration.
func (g *gate) currentMembers() []raft.NodeID {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members
}

// setMembers takes over the members of the configuration.
func (g *gate) setMembers(c *raft.Configuration) {
	var ids []raft.NodeID
	for _, m := range c.Members {
		ids = append(ids, m.ID)
	}
	g.device.comms.SetMembers(ids)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, id := range g.members {
		if !slices.Contains(ids, id) {
			g.former = append(slices.DeleteFunc(g.former, func(f raft.NodeID) bool { return f == id }), id)
			g.former = g.former[max(len(g.former)-maxBlocked, 0):]
		}
	}
	g.members = ids
	g.changed.wake()
}

// known returns the devices that are members, or were lately.
func (g *gate) known() []raft.NodeID {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Concat(g.members, g.former)
}

// change replaces the state by next of the state, has it told to all members, and stores it. If the new
// state cannot be stored, it still counts until the next restart.
func (g *gate) change(next func(trustState) trustState) error {
	return errors.Join(g.replace(next), g.save())
}

// replace is change without storing the state.
func (g *gate) replace(next func(trustState) trustState) error {
	g.changing.Lock()
	defer g.changing.Unlock()
	g.mu.Lock()
	was := g.state
	now := next(was)
	g.device.comms.SetBlocked(now.blocked()) // first: the blocked device must not be told the new invitation
	g.state = now
	g.mu.Unlock()
	var err error
	if !now.Invitation.Equal(was.Invitation) {
		err = g.device.comms.SetInvitation(now.Invitation.Text())
		g.device.log.Info("the invitation was replaced", "invitation_id", now.Invitation.ID())
	}
	g.changed.wake()
	return err
}

// save stores the newest state. It writes the key file only for a new invitation: a person may have put
// another key there for the next start.
func (g *gate) save() error {
	g.saving.Lock()
	defer g.saving.Unlock()
	s := g.current()
	if err := writeTrust(g.device.cfg.DataDir, s); err != nil || s.Invitation.Equal(g.inFile) {
		return err
	}
	if err := seal.WriteKeyFile(g.device.cfg.KeyFile, s.Invitation, true); err != nil {
		return err
	}
	g.inFile = s.Invitation
	return nil
}

// saveLater stores the state for run, so that run never waits for the disk.
func (g *gate) saveLater() {
	for range g.unsaved {
		if err := g.save(); err != nil {
			g.device.log.Error("the removed devices and the times at which members joined could not be stored", "error", err)
		}
	}
}

// recordMembers records when each new member joined.
func (g *gate) recordMembers() {
	now := g.device.server.ClusterTime()
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.members) == 0 {
		return // the server has not reported a configuration yet
	}
	joined := joinTimes(g.state.Joined, g.members, g.device.self, now)
	if !maps.Equal(joined, g.state.Joined) {
		g.state.Joined = joined
		g.unsaved.wake()
	}
}

// take merges the report of another member.
func (g *gate) take(e trustEvent) {
	theirs, err := decodeTrust(e.report)
	if err != nil {
		g.device.log.Warn("a member's report on the invitation is ignored", "from", e.from, "error", err)
		return
	}
	ours, known := g.current(), g.known()
	if next := ours.merge(theirs, known); !next.equal(ours) || ours.EpochLost {
		g.device.log.Info("a member reports removed devices or another invitation", "from", e.from, "removed", next.blocked())
		if err := g.replace(func(s trustState) trustState { return s.learn(theirs, known) }); err != nil {
			g.device.log.Error("the new invitation of a member cannot be used", "from", e.from, "error", err)
		}
		g.unsaved.wake()
	}
	if e.report[0] == trustReport && !g.current().equal(theirs) {
		g.tell(e.from, trustAnswer)
	}
}

// tell sends the state to a member.
func (g *gate) tell(id raft.NodeID, kind byte) {
	g.mu.Lock()
	report, member := g.state.encode(kind), slices.Contains(g.members, id)
	g.mu.Unlock()
	if member {
		g.device.comms.Tell(id, report)
	}
}

// run exchanges the state with the other members until ctx ends.
func (g *gate) run(ctx context.Context) error {
	var saver sync.WaitGroup
	saver.Go(g.saveLater)
	defer saver.Wait()
	defer close(g.unsaved)
	defer g.recordMembers() // a member may have joined just before the end
	again := time.NewTimer(0)
	again.Stop()
	defer again.Stop()
	left := 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-g.events:
			switch {
			case !g.trusts(e.from): // it was removed meanwhile
			case e.report == nil:
				g.tell(e.from, trustReport)
			default:
				g.take(e)
			}
			continue
		case <-g.changed:
			left = tellTrust
			g.recordMembers()
		case <-again.C:
		}
		if left--; left >= 0 {
			for _, id := range g.currentMembers() {
				g.tell(id, trustReport)
			}
			if len(g.current().blocked()) > 0 { // each time: messages of a thief may still have waited
				_ = g.device.server.DoubtRemoval(ctx) // it fails only during shutdown
			}
		}
		if g.removeBlocked(ctx) || left > 0 {
			again.Reset(tellTrustEvery)
		}
	}
}

// removeBlocked removes the blocked devices from the configuration, and reports whether it had any.
// There may have been no majority when they were blocked.
func (g *gate) removeBlocked(ctx context.Context) (any bool) {
	members := g.currentMembers()
	for _, id := range g.current().blocked() {
		if slices.Contains(members, id) {
			any = true
			g.device.removeMember(ctx, id)
		}
	}
	return any
}
