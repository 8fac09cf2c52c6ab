package trust

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// maxBlocked is how many devices may be shut out. More are refused.
	maxBlocked = 32
	// A change is sent to all members tellTimes times, every tellEvery, because packets may be
	// lost. Later the change is sent at the beginning of each new session.
	tellEvery = 2 * time.Second
	tellTimes = 3
	// maxEvents is how many sessions and reports wait to be handled. Further ones are
	// dropped.
	maxEvents = 64
)

// Transport is the encrypted connection to the other devices.
type Transport interface {
	SetMembers(ids []raft.NodeID)
	SetBlocked(ids []raft.NodeID)
	SetInvitation(text string) error
	// Tell sends a report, which may be lost.
	Tell(id raft.NodeID, report []byte)
}

// Cluster is the Raft server of this device.
type Cluster interface {
	ClusterTime() raft.Time
	// DoubtRemoval lets this device take part again after a stolen device may have called it removed.
	DoubtRemoval(ctx context.Context) error
	// RemoveMember removes a member if this device leads.
	RemoveMember(ctx context.Context, id raft.NodeID) error
}

// Config describes the device of a Keeper.
type Config struct {
	Self    raft.NodeID
	DataDir string
	KeyFile string // "": no copy is written
	// HadOtherID: the device has lost its database, or has left its cluster. It keeps the invitation.
	HadOtherID bool
	Cluster    Cluster
	Log        *slog.Logger
}

// event is a new session with a device, or its report.
type event struct {
	from   raft.NodeID
	report []byte // nil for a session
}

// Keeper exchanges the state of a running device with the other members.
type Keeper struct {
	cfg       Config
	standIn   seal.Key      // takes the place of a lost invitation
	transport Transport     // set by Connect
	events    chan event    // at most maxEvents
	changed   wakeup.Signal // the state is to be told to all members
	unsaved   wakeup.Signal // the state is to be stored; Run alone wakes and closes it

	changing sync.Mutex // held while the state is replaced; taken before mu
	saving   sync.Mutex // held while the state is stored, which a stuck disk can delay for long; taken before mu
	inFile   seal.Key   // last invitation that this agent read from the key file or wrote to it; guarded by saving

	mu      sync.Mutex // held for moments only: the server's loop takes it
	state   state
	members []raft.NodeID
	former  []raft.NodeID // the last that were removed since the start, at most maxBlocked
}

// New returns the Keeper of a device, with the stored state. A damaged file does not stop the device.
// inFile is the content of the key file, which is zero on a member without one.
func New(c Config, inFile seal.Key) *Keeper {
	k := &Keeper{cfg: c, events: make(chan event, maxEvents), changed: wakeup.New(), unsaved: wakeup.New(), inFile: inFile, standIn: seal.NewKey()}
	var err error
	if k.state, err = readFile(c, inFile); err != nil {
		c.Log.Error("the list of stolen devices is lost until another member sends it, and so are the times at which members joined",
			"error", errors.Join(err, keepDamaged(c.DataDir)))
	}
	return k
}

// Connect gives the transport the blocked devices. A transport needs Met and Told when it is created, so only
// those may be called before Connect.
func (k *Keeper) Connect(t Transport) {
	k.transport = t
	t.SetBlocked(k.current().blocked())
}

// Met notes a new session with a device. It never blocks.
func (k *Keeper) Met(id raft.NodeID) { k.later(event{from: id}) }

// Told notes the report of a device. It never blocks.
func (k *Keeper) Told(from raft.NodeID, report []byte) { k.later(event{from, bytes.Clone(report)}) }

// later queues an event of a member. It never blocks.
func (k *Keeper) later(e event) {
	if !k.trusts(e.from) {
		return
	}
	select {
	case k.events <- e:
	default:
	}
}

// trusts reports whether a device is a member that was not removed as stolen.
func (k *Keeper) trusts(id raft.NodeID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Contains(k.members, id) && k.state.Blocked[id]%2 == 0
}

func (k *Keeper) current() state {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.state
}

// Joined returns the cluster time at which this device first saw each member, or 0 for a member that joined
// before it. The caller must not change the map.
func (k *Keeper) Joined() map[raft.NodeID]raft.Time { return k.current().Joined }

// Members returns the members of the configuration.
func (k *Keeper) Members() []raft.NodeID {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.members
}

// SetMembers takes over the members of the configuration.
func (k *Keeper) SetMembers(c *raft.Configuration) {
	var ids []raft.NodeID
	for _, m := range c.Members {
		ids = append(ids, m.ID)
	}
	k.transport.SetMembers(ids)
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, id := range k.members {
		if !slices.Contains(ids, id) {
			k.former = append(slices.DeleteFunc(k.former, func(f raft.NodeID) bool { return f == id }), id)
			k.former = k.former[max(len(k.former)-maxBlocked, 0):]
		}
	}
	k.members = ids
	if slices.Contains(ids, k.cfg.Self) {
		k.state.Member = true
		k.state.Owned = true
	}
	k.changed.Wake()
}

// known returns the devices that are members, or were lately.
func (k *Keeper) known() []raft.NodeID {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Concat(k.members, k.former)
}

// change replaces the state by next of the state, has it told to all members, and stores it. If the new
// state cannot be stored, it still counts until the next restart.
func (k *Keeper) change(next func(state) state) error {
	return errors.Join(k.replace(next), k.save()) // the state is replaced even after an error
}

// replace is change without storing the state.
func (k *Keeper) replace(next func(state) state) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	k.mu.Lock()
	was := k.state
	now := next(was)
	k.transport.SetBlocked(now.blocked()) // first: the blocked device must not be told the new invitation
	k.state = now
	k.mu.Unlock()
	var err error
	if !now.credential().Equal(was.credential()) {
		key, _ := k.orStandIn(now.credential())
		err = k.transport.SetInvitation(key.Text())
	}
	if !now.Invitation.Equal(was.Invitation) {
		k.cfg.Log.Info("the invitation was replaced", "invitation_id", now.Invitation.ID())
	}
	k.changed.Wake()
	return err
}

// save stores the newest state, and its invitation in the key file.
func (k *Keeper) save() error {
	k.saving.Lock()
	defer k.saving.Unlock()
	s := k.current()
	if err := writeFile(k.cfg, s); err != nil {
		return err
	}
	if k.cfg.KeyFile == "" {
		return nil
	}
	if s.Invitation.IsZero() || s.Invitation.Equal(k.inFile) {
		return nil
	}
	err := seal.WriteKeyFile(k.cfg.KeyFile, s.Invitation, true)
	switch {
	case err == nil:
		k.cfg.Log.Info("the key file has the present invitation now", "key_file", k.cfg.KeyFile)
		k.inFile = s.Invitation
	case s.Owned: // the file may be a read-only secret of a container
		k.cfg.Log.Warn("the key file lacks the present invitation; this member works without it", "error", err)
	default:
		return err
	}
	return nil
}

// saveLater stores the state for Run, so that Run never waits for the disk.
func (k *Keeper) saveLater() {
	for range k.unsaved {
		if err := k.save(); err != nil {
			k.cfg.Log.Error("the removed devices and the times at which members joined could not be stored", "error", err)
		}
	}
}

// recordMembers records when each new member joined, and has the state stored.
func (k *Keeper) recordMembers() {
	now := k.cfg.Cluster.ClusterTime()
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.members) == 0 {
		return // the server has not reported a configuration yet
	}
	k.state.Joined = joinTimes(k.state.Joined, k.members, k.cfg.Self, now)
	k.unsaved.Wake()
}

// take merges the report of another member.
func (k *Keeper) take(e event) {
	theirs, err := decode(e.report)
	if err != nil {
		k.cfg.Log.Warn("a member's report on the invitation is ignored", "from", e.from, "error", err)
		return
	}
	ours := k.current()
	known := k.known()
	mendsEpoch := ours.EpochLost && !theirs.Invitation.IsZero()
	if next := ours.merge(theirs, known); !next.equal(ours) || mendsEpoch {
		k.cfg.Log.Info("a member reports removed devices or another invitation", "from", e.from, "removed", next.blocked())
		if err := k.replace(func(s state) state { return s.learn(theirs, known) }); err != nil {
			k.cfg.Log.Error("the new invitation of a member cannot be used", "from", e.from, "error", err)
		}
		k.unsaved.Wake()
	}
	if e.report[0] == kindReport && !k.current().equal(theirs) {
		k.tell(e.from, kindAnswer)
	}
}

// tell sends the state to a member.
func (k *Keeper) tell(id raft.NodeID, kind byte) {
	k.mu.Lock()
	report := k.state.encode(kind)
	member := slices.Contains(k.members, id)
	k.mu.Unlock()
	if member {
		k.transport.Tell(id, report)
	}
}

// Run exchanges the state with the other members until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	var saver sync.WaitGroup
	saver.Go(k.saveLater)
	defer saver.Wait()
	defer close(k.unsaved)
	defer k.recordMembers() // a member may have joined just before the end
	again := time.NewTimer(0)
	again.Stop()
	defer again.Stop()
	left := 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-k.events:
			switch {
			case !k.trusts(e.from): // it was removed meanwhile
			case e.report == nil:
				k.tell(e.from, kindReport)
			default:
				k.take(e)
			}
			continue
		case <-k.changed:
			left = tellTimes
			k.recordMembers()
		case <-again.C:
		}
		if left--; left >= 0 {
			for _, id := range k.Members() {
				k.tell(id, kindReport)
			}
			if len(k.current().blocked()) > 0 { // each time: messages of a thief may still have waited
				_ = k.cfg.Cluster.DoubtRemoval(ctx) // it fails only during shutdown
			}
		}
		if k.removeBlocked(ctx) || left > 0 {
			again.Reset(tellEvery)
		}
	}
}

// removeBlocked removes the blocked devices from the configuration, and reports whether it had any.
// There may have been no majority when they were blocked.
func (k *Keeper) removeBlocked(ctx context.Context) (any bool) {
	members := k.Members()
	for _, id := range k.current().blocked() {
		if slices.Contains(members, id) {
			any = true
			k.removeMember(ctx, id)
		}
	}
	return any
}

func (k *Keeper) removeMember(ctx context.Context, id raft.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, tellEvery)
	defer cancel()
	if err := k.cfg.Cluster.RemoveMember(ctx, id); err != nil {
		k.cfg.Log.Debug("a blocked device is still listed", "device", id, "error", err)
	}
}
