package agent

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

func trustID(i int) raft.NodeID { return raft.NodeIDFrom([10]byte{byte(i), 3}) }

// The states of members that were changed apart merge to one, in whatever order.
func TestTrustMerges(t *testing.T) {
	base := trustState{Invitation: seal.NewKey()}
	one, two, three := base.count(trustID(1), 1, nil), base.count(trustID(2), 1, nil), base.count(trustID(1), 2, nil)
	one.Epoch, one.Invitation = 1, seal.NewKey()
	two.Epoch, two.Invitation = 1, seal.NewKey()
	all := []trustState{one, two, three}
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
	if ids := want.blocked(); len(ids) != 1 || ids[0] != trustID(2) {
		t.Errorf("blocked are %v", ids)
	}
}

func TestTrustIsBounded(t *testing.T) {
	s := trustState{Invitation: seal.NewKey()}
	for i := range 2 * maxBlocked {
		s = s.count(trustID(i), 1, nil)
	}
	if len(s.Blocked) != maxBlocked {
		t.Errorf("%d devices are remembered", len(s.Blocked))
	}
	report := s.encode(trustReport)
	got, err := decodeTrust(report)
	if err != nil || !got.equal(s) {
		t.Errorf("%+v, %v", got, err)
	}
	for i := range report {
		if _, err := decodeTrust(report[:i]); err == nil && (i-trustHead)%trustEntry != 0 {
			t.Errorf("%d of %d bytes are taken", i, len(report))
		}
	}
	if _, err := decodeTrust(append(report, make([]byte, trustEntry)...)); !errors.Is(err, errBadTrust) {
		t.Errorf("too many devices: %v", err)
	}
}

// A thief invents devices, and sets all numbers to the end of their range. It can be shut out
// all the same, on every member, and the devices that it called stolen can come back.
func TestTrustAfterTheReportsOfAThief(t *testing.T) {
	thief, victim := trustID(200), trustID(201)
	known := []raft.NodeID{thief, victim}
	forged := trustState{Epoch: math.MaxUint64, Invitation: seal.NewKey(), Blocked: map[raft.NodeID]uint64{victim: math.MaxUint64}}
	for i := range maxBlocked - 1 {
		forged.Blocked[trustID(i)] = 1
	}
	first := trustState{Invitation: seal.NewKey()}.learn(forged, known)
	second := first.learn(forged, known) // the thief told it once more
	first = first.count(thief, 1, known)
	first.Epoch, first.Invitation = first.Epoch+1, seal.NewKey()
	for range 3 {
		second = second.learn(first, known)
		first = first.learn(second, known)
	}
	for _, s := range []trustState{first, second} {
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
	thief := trustID(1)
	known := []raft.NodeID{thief}
	told := trustState{Epoch: 9, Invitation: seal.NewKey()}
	here := trustState{Epoch: 1, Invitation: seal.NewKey()}.count(thief, 1, known)
	for _, next := range []trustState{here.learn(told, known), told.learn(here, known)} {
		if next.Epoch != 10 || next.Invitation.Equal(told.Invitation) || next.Blocked[thief] != 1 {
			t.Errorf("%+v", next)
		}
	}
}

func TestTrustSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	keyFile := filepath.Join(dir, "cluster.key")
	s := trustState{Epoch: 3, Invitation: seal.NewKey()}.count(trustID(1), 1, nil)
	g := &gate{device: &device{cfg: config.Config{DataDir: dir, KeyFile: keyFile}}, state: s}
	if err := g.save(); err != nil {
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
	if err := g.save(); err != nil {
		t.Fatal(err)
	}
	if now, err := seal.ReadKeyFile(keyFile); err != nil || now.Equal(key) {
		t.Errorf("the new key was overwritten (%v)", err)
	}
	if got, err := readTrust(dir, key); err != nil || !got.equal(s) {
		t.Errorf("%+v, %v", got, err)
	}
	// An invitation that was brought by hand is older than that of any member.
	if got, err := readTrust(dir, seal.NewKey()); err != nil || got.Epoch != 0 || !maps.Equal(got.Blocked, s.Blocked) {
		t.Errorf("%+v, %v", got, err)
	}
	if err := os.WriteFile(filepath.Join(dir, trustName), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := readTrust(dir, key); err == nil || !got.Invitation.Equal(key) {
		t.Errorf("a damaged file: %+v, %v", got, err)
	}
}

func FuzzDecodeTrust(f *testing.F) {
	f.Add(trustState{Epoch: 3, Invitation: seal.NewKey()}.count(trustID(1), 1, nil).encode(trustReport))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decodeTrust(b); err == nil && len(s.Blocked) > maxBlocked {
			t.Fatalf("%d devices", len(s.Blocked))
		}
	})
}

// A device with the invitation that is no member cannot fill the queue, or the members'
// reports of a theft would be lost.
func TestReportsOfMembersHaveRoom(t *testing.T) {
	guest, member := trustID(1), trustID(2)
	g := &gate{events: make(chan trustEvent, maxTrustEvents), members: []raft.NodeID{member}}
	for range 2 * maxTrustEvents {
		g.later(trustEvent{from: guest, report: []byte{trustReport}})
	}
	g.later(trustEvent{from: member, report: []byte{trustReport}})
	for len(g.events) > 0 {
		if e := <-g.events; e.from == member {
			return
		}
	}
	t.Error("the report of the member is lost")
}

// The time at which a member joined is kept over a restart. A member that joined before this device has
// none.
func TestJoinTimes(t *testing.T) {
	dir, key := t.TempDir(), seal.NewKey()
	before, self, later := trustID(1), trustID(2), trustID(3)
	for _, step := range []struct {
		members []raft.NodeID
		now     raft.Time
	}{
		{[]raft.NodeID{before}, 500}, {[]raft.NodeID{before, self}, 1000}, {[]raft.NodeID{before, self, later}, 5000}, {[]raft.NodeID{before, self, later}, 6000},
	} {
		s, err := readTrust(dir, key) // as after a restart
		if err != nil {
			t.Fatal(err)
		}
		s.Joined = joinTimes(s.Joined, step.members, self, step.now)
		if err := writeTrust(dir, s); err != nil {
			t.Fatal(err)
		}
	}
	s, err := readTrust(dir, key)
	if want := map[raft.NodeID]raft.Time{before: 0, self: 1000, later: 5000}; err != nil || !maps.Equal(s.Joined, want) {
		t.Errorf("the members joined at %v, want %v (%v)", s.Joined, want, err)
	}
}

// idleDevice returns a device on which no task runs.
func idleDevice(t *testing.T) *device {
	t.Helper()
	cfg := config.Default(config.Host{})
	cfg.DataDir, cfg.UDP.Listen = t.TempDir(), "127.0.0.1:0"
	cfg.KeyFile = filepath.Join(cfg.DataDir, "cluster.key")
	db, opened, err := boltlog.Open(cfg.DataDir, boltlog.Options{ClusterName: cfg.Cluster})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	d, err := newAgent(options{config: cfg}, slog.New(slog.DiscardHandler), db, opened).newDevice(seal.NewKey())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.comms.Close() })
	return d
}

// The time of a member that joined just before the agent stops is stored. An agent that stops before it
// knows its members keeps the stored times.
func TestJoinJustBeforeAStop(t *testing.T) {
	d, invitation := idleDevice(t), seal.NewKey()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	members := []raft.Member{{ID: d.self}}
	for i := range 20 { // the gate sees the stop and the change in random order
		g := newGate(d, invitation)
		if i%2 == 0 {
			members = append(members, raft.Member{ID: trustID(i)})
			g.setMembers(&raft.Configuration{Members: members})
		}
		if err := g.run(stopped); err != nil {
			t.Fatal(err)
		}
		if s, err := readTrust(d.cfg.DataDir, invitation); err != nil || len(s.Joined) != len(members) {
			t.Fatalf("the file has the times of %d members, want %d (%v)", len(s.Joined), len(members), err)
		}
	}
}

// A stuck disk does not keep a device from telling the others about a theft.
func TestTrustDespiteStuckDisk(t *testing.T) {
	d := idleDevice(t)
	g, member := d.gate, trustID(1)
	g.saving.Lock() // as long as a write is stuck
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- g.run(ctx) }()
	g.setMembers(&raft.Configuration{Members: []raft.Member{{ID: d.self}, {ID: member}}})
	report := trustState{Epoch: 1, Invitation: seal.NewKey()}.encode(trustAnswer)
	for range maxTrustEvents + 2 { // more than fit into the queue
		select {
		case g.events <- trustEvent{member, report}:
		case <-time.After(10 * time.Second):
			t.Fatal("the gate waits for the disk")
		}
	}
	stop()
	g.saving.Unlock()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	s, err := readTrust(d.cfg.DataDir, g.current().Invitation)
	if err != nil || s.Epoch != 1 || len(s.Joined) != 2 {
		t.Errorf("after the end the file has %+v, %v", s, err)
	}
}
