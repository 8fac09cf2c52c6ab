package trust

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

func deviceID(i int) raft.NodeID { return raft.NodeIDFrom([10]byte{byte(i), 3}) }

// The states of members that were changed apart merge to one, in whatever order.
func TestTrustMerges(t *testing.T) {
	base := state{Invitation: seal.NewKey()}
	one, two, three := base.count(deviceID(1), 1, nil), base.count(deviceID(2), 1, nil), base.count(deviceID(1), 2, nil)
	one.Epoch, one.Invitation = 1, seal.NewKey()
	two.Epoch, two.Invitation = 1, seal.NewKey()
	all := []state{one, two, three}
	want := one.merge(two, nil).merge(three, nil)
	for _, order := range [][]int{{0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		got := base
		for _, i := range order {
			got = got.merge(all[i], nil)
		}
		if !got.equal(want) {
			t.Errorf("in the order %v: %+v, want %+v", order, got, want)
		}
	}
	if ids := want.blocked(); len(ids) != 1 || ids[0] != deviceID(2) {
		t.Errorf("blocked are %v", ids)
	}
}

func TestTrustIsBounded(t *testing.T) {
	s := state{Invitation: seal.NewKey()}
	for i := range 2 * maxBlocked {
		s = s.count(deviceID(i), 1, nil)
	}
	if len(s.Blocked) != maxBlocked {
		t.Errorf("%d devices are remembered", len(s.Blocked))
	}
	report := s.encode(kindReport)
	got, err := decode(report)
	if err != nil || !got.equal(s) {
		t.Errorf("%+v, %v", got, err)
	}
	for i := range report {
		if _, err := decode(report[:i]); err == nil && (i-headBytes)%entryBytes != 0 {
			t.Errorf("%d of %d bytes are taken", i, len(report))
		}
	}
	if _, err := decode(append(report, make([]byte, entryBytes)...)); !errors.Is(err, errMalformed) {
		t.Errorf("too many devices: %v", err)
	}
}

// A thief invents devices, and sets all numbers to the end of their range. It can be shut out
// all the same, on every member, and the devices that it called stolen can come back.
func TestTrustAfterTheReportsOfAThief(t *testing.T) {
	thief, victim := deviceID(200), deviceID(201)
	known := []raft.NodeID{thief, victim}
	forged := state{Epoch: math.MaxUint64, Invitation: seal.NewKey(), Blocked: map[raft.NodeID]uint64{victim: math.MaxUint64}}
	for i := range maxBlocked - 1 {
		forged.Blocked[deviceID(i)] = 1
	}
	first := state{Invitation: seal.NewKey()}.learn(forged, known)
	second := first.learn(forged, known) // the thief told it once more
	first = first.count(thief, 1, known)
	first.Epoch, first.Invitation = first.Epoch+1, seal.NewKey()
	for range 3 {
		second = second.learn(first, known)
		first = first.learn(second, known)
	}
	for _, s := range []state{first, second} {
		if s.Blocked[thief]%2 != 1 || s.Invitation.Equal(forged.Invitation) {
			t.Errorf("the thief is not shut out: %+v", s)
		}
	}
	if !first.Invitation.Equal(second.Invitation) {
		t.Error("the members have two invitations")
	}
	first = first.count(victim, (first.Blocked[victim]+1)&^1, known)
	if s := second.learn(first, known); s.Blocked[victim]%2 != 0 {
		t.Errorf("the other device cannot come back: %+v", s)
	}
}

// The newest invitation is one that the thief knows, on a member that hears of the theft late.
func TestInvitationOfAThiefIsReplaced(t *testing.T) {
	thief := deviceID(1)
	known := []raft.NodeID{thief}
	told := state{Epoch: 9, Invitation: seal.NewKey()}
	here := state{Epoch: 1, Invitation: seal.NewKey()}.count(thief, 1, known)
	for _, next := range []state{here.learn(told, known), told.learn(here, known)} {
		if next.Epoch != 10 || next.Invitation.Equal(told.Invitation) || next.Blocked[thief] != 1 {
			t.Errorf("%+v", next)
		}
	}
}

func TestTrustSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	keyFile := filepath.Join(dir, "cluster.key")
	s := state{Epoch: 3, Invitation: seal.NewKey()}.count(deviceID(1), 1, nil)
	k := &Keeper{cfg: Config{DataDir: dir, KeyFile: keyFile, Log: slog.New(slog.DiscardHandler)}, state: s}
	if err := k.save(); err != nil {
		t.Fatal(err)
	}
	key, err := seal.ReadKeyFile(keyFile)
	if err != nil {
		t.Fatal(err)
	}
	// A person puts another key there for the next start, and then a member joins.
	if err := seal.WriteKeyFile(keyFile, seal.NewKey(), true); err != nil {
		t.Fatal(err)
	}
	if err := k.save(); err != nil {
		t.Fatal(err)
	}
	if now, err := seal.ReadKeyFile(keyFile); err != nil || now.Equal(key) {
		t.Errorf("the new key was overwritten (%v)", err)
	}
	if got, err := readFile(Config{DataDir: dir}, key); err != nil || !got.equal(s) {
		t.Errorf("%+v, %v", got, err)
	}
	// An invitation that was brought by hand is older than that of any member.
	if got, err := readFile(Config{DataDir: dir}, seal.NewKey()); err != nil || got.Epoch != 0 || !maps.Equal(got.Blocked, s.Blocked) {
		t.Errorf("%+v, %v", got, err)
	}
	if err := os.WriteFile(filepath.Join(dir, fileName), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := readFile(Config{DataDir: dir}, key); err == nil || !got.Invitation.Equal(key) {
		t.Errorf("a damaged file: %+v, %v", got, err)
	}
}

func FuzzDecodeTrust(f *testing.F) {
	f.Add(state{Epoch: 3, Invitation: seal.NewKey()}.count(deviceID(1), 1, nil).encode(kindReport))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decode(b); err == nil && len(s.Blocked) > maxBlocked {
			t.Fatalf("%d devices", len(s.Blocked))
		}
	})
}

// A device with the invitation that is no member cannot fill the queue, or the members'
// reports of a theft would be lost.
func TestReportsOfMembersHaveRoom(t *testing.T) {
	guest, member := deviceID(1), deviceID(2)
	k := &Keeper{events: make(chan event, maxEvents), members: []raft.NodeID{member}}
	for range 2 * maxEvents {
		k.later(event{from: guest, report: []byte{kindReport}})
	}
	k.later(event{from: member, report: []byte{kindReport}})
	for len(k.events) > 0 {
		if e := <-k.events; e.from == member {
			return
		}
	}
	t.Error("the report of the member is lost")
}

// The time at which a member joined is kept over a restart. A member that joined before this device has
// none.
func TestJoinTimes(t *testing.T) {
	dir, key := t.TempDir(), seal.NewKey()
	before, self, later := deviceID(1), deviceID(2), deviceID(3)
	for _, step := range []struct {
		members []raft.NodeID
		now     raft.Time
	}{
		{[]raft.NodeID{before}, 500}, {[]raft.NodeID{before, self}, 1000}, {[]raft.NodeID{before, self, later}, 5000}, {[]raft.NodeID{before, self, later}, 6000},
	} {
		s, err := readFile(Config{DataDir: dir}, key) // as after a restart
		if err != nil {
			t.Fatal(err)
		}
		s.Joined = joinTimes(s.Joined, step.members, self, step.now)
		if err := writeFile(Config{DataDir: dir}, s); err != nil {
			t.Fatal(err)
		}
	}
	s, err := readFile(Config{DataDir: dir}, key)
	if want := map[raft.NodeID]raft.Time{before: 0, self: 1000, later: 5000}; err != nil || !maps.Equal(s.Joined, want) {
		t.Errorf("the members joined at %v, want %v (%v)", s.Joined, want, err)
	}
}

// alone is the Transport and the Cluster of a device that reaches nobody.
type alone struct{ blocked []raft.NodeID }

func (a *alone) SetBlocked(ids []raft.NodeID)                  { a.blocked = ids }
func (*alone) SetMembers([]raft.NodeID)                        {}
func (*alone) SetInvitation(string) error                      { return nil }
func (*alone) Tell(raft.NodeID, []byte)                        {}
func (*alone) ClusterTime() raft.Time                          { return 0 }
func (*alone) DoubtRemoval(context.Context) error              { return nil }
func (*alone) RemoveMember(context.Context, raft.NodeID) error { return nil }

func newConfig(t *testing.T) Config {
	dir := t.TempDir()
	return Config{Self: deviceID(100), DataDir: dir, KeyFile: filepath.Join(dir, "cluster.key"), Cluster: &alone{}, Log: slog.New(slog.DiscardHandler)}
}

// connected returns a Keeper and its transport.
func connected(c Config, invitation seal.Key) (*Keeper, *alone) {
	k, transport := New(c, invitation), &alone{}
	k.Connect(transport)
	return k, transport
}

// A block replaces the invitation, and reaches the transport again after a restart.
func TestBlockAndAdmit(t *testing.T) {
	c, stolen, thief := newConfig(t), seal.NewKey(), deviceID(1)
	k, transport := connected(c, stolen)
	if err := k.Block(thief); err != nil || k.current().Invitation.Equal(stolen) || !slices.Contains(transport.blocked, thief) {
		t.Fatalf("blocked are %v, with the invitation %s: %v", transport.blocked, k.current().Invitation.ID(), err)
	}
	k, transport = connected(c, k.current().Invitation)
	if !slices.Contains(transport.blocked, thief) {
		t.Errorf("after a restart, blocked are %v", transport.blocked)
	}
	if err := k.Admit(thief); err != nil || len(transport.blocked) > 0 {
		t.Errorf("after the admission, blocked are %v: %v", transport.blocked, err)
	}
}

// The time of a member that joined just before the agent stops is stored. An agent that stops before it
// knows its members keeps the stored times.
func TestJoinJustBeforeAStop(t *testing.T) {
	c, invitation := newConfig(t), seal.NewKey()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	members := []raft.Member{{ID: c.Self}}
	for i := range 20 { // the Keeper sees the stop and the change in random order
		k, _ := connected(c, invitation)
		if i%2 == 0 {
			members = append(members, raft.Member{ID: deviceID(i)})
			k.SetMembers(&raft.Configuration{Members: members})
		}
		if err := k.Run(stopped); err != nil {
			t.Fatal(err)
		}
		if s, err := readFile(c, invitation); err != nil || len(s.Joined) != len(members) {
			t.Fatalf("the file has the times of %d members, want %d (%v)", len(s.Joined), len(members), err)
		}
	}
}

// A stuck disk does not keep a device from telling the others about a theft.
func TestTrustDespiteStuckDisk(t *testing.T) {
	c, member := newConfig(t), deviceID(1)
	k, _ := connected(c, seal.NewKey())
	k.saving.Lock() // as long as a write is stuck
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- k.Run(ctx) }()
	k.SetMembers(&raft.Configuration{Members: []raft.Member{{ID: c.Self}, {ID: member}}})
	report := state{Epoch: 1, Invitation: seal.NewKey()}.encode(kindAnswer)
	for range maxEvents + 2 { // more than fit into the queue
		select {
		case k.events <- event{member, report}:
		case <-time.After(10 * time.Second):
			t.Fatal("the Keeper waits for the disk")
		}
	}
	stop()
	k.saving.Unlock()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	s, err := readFile(c, k.current().Invitation)
	if err != nil || s.Epoch != 1 || len(s.Joined) != 2 {
		t.Errorf("after the end the file has %+v, %v", s, err)
	}
}
