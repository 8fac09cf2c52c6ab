package server

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// copyOf starts a second device with a copy of d's card. It replaces d on the
// network, because peers send to the address that they heard last.
func (w *world) copyOf(d *device, boot uint64) *device {
	d.card.mu.Lock()
	stored := d.card.stored
	stored.Entries = slices.Clone(stored.Entries)
	d.card.mu.Unlock()
	double := &device{id: d.id, card: &card{delay: time.Millisecond, stored: stored}, salt: 1 << 40, boot: boot - 1}
	w.boot(double, nil)
	return double
}

// A copy of a device's storage must not run beside the original. The copy is
// refused before it takes part, and the other members report it.
func TestACopyIsRefused(t *testing.T) {
	for name, older := range map[string]uint64{"of the same boot": 0, "of an earlier boot": 1} {
		for victim := range 3 {
			testenv.Bubble(t, func(t *testing.T) {
				w := start(t, 3)
				d := w.devices[victim]
				w.halt(d) // gives it a second boot
				w.boot(d, nil)
				w.eventually("it is back", func() bool { return w.status(d).Leader != "" })
				<-time.After(10 * time.Second)
				original := w.lan.inbox[d.id]
				// Under load, the copy would acknowledge entries that only the
				// original has.
				w.lan.answersLate = 30 * time.Millisecond
				load, stop := context.WithCancel(t.Context())
				defer stop()
				for range 5 {
					go func() {
						for load.Err() == nil {
							_, _ = w.devices[(victim+1)%3].Propose(load, []byte("load"))
							<-time.After(time.Millisecond)
						}
					}()
				}
				double := w.copyOf(d, d.boot-older)
				select {
				case err := <-double.ended:
					if !errors.Is(err, ErrCopied) {
						t.Errorf("%s: the copy of device %d ended with %v, want ErrCopied", name, victim, err)
					}
				case <-time.After(time.Minute):
					t.Errorf("%s: the copy of device %d goes on", name, victim)
					double.stop()
				}
				if n := len(double.card.stored.Entries); double.card.saves > 0 {
					t.Errorf("%s: the copy saved something, it has %d entries", name, n)
				}
				stop()
				w.lan.mu.Lock()
				w.lan.inbox[d.id] = original
				w.lan.mu.Unlock()
				w.mustPropose(d, "and on")
				told := 0
				for _, o := range w.devices {
					if a := w.status(o).Known[d.id]; o != d {
						if _, ok := a.CopyAgo(); ok {
							told++
						}
					}
				}
				if told == 0 {
					t.Errorf("%s: no device reports the refused copy", name)
				}
				w.haltAll()
			})
		}
	}
}

// A restart is not taken for a copy, even if restarts are frequent and fast, or
// all devices start after a power cut.
func TestARestartIsNoCopy(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		for round := range 6 {
			d := w.devices[round%3]
			w.halt(d)
			w.boot(d, nil)
			w.mustPropose(d, "again")
		}
		for _, d := range w.devices { // all at once, after a power cut
			w.halt(d)
		}
		for _, d := range w.devices {
			w.boot(d, nil)
		}
		w.mustPropose(w.devices[0], "after all were off")
		w.haltAll()
	})
}

// Two clusters with one name that meet do not mix, and both report the conflict.
// This holds for members that start and for members that discover each other.
func TestTwoClustersMeet(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 2)
		apart := &device{id: testID(5), card: &card{delay: time.Millisecond}}
		w.lan.setCut(apart.id, true)
		w.boot(apart, nil)
		if err := apart.Found(t.Context(), raft.ClusterIDFrom([16]byte{2})); err != nil {
			t.Fatal(err)
		}
		<-time.After(20 * time.Second) // its first messages are lost
		if err := w.devices[1].Discovered(t.Context(), apart.id); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second) // so is the first message to it
		w.lan.setCut(apart.id, false)
		here, there := w.status(w.devices[1]).Cluster, w.status(apart).Cluster
		w.eventually("both say so", func() bool {
			return w.status(w.devices[1]).Drops.LastForeign == there && w.status(apart).Drops.LastForeign == here
		})
		<-time.After(time.Minute)
		if n := len(w.status(w.devices[0]).Config.Members); n != 2 {
			t.Errorf("%d members, want 2", n)
		}
		if n := w.status(apart).Drops.Foreign; n > 2*tellings {
			t.Errorf("%d messages in a minute, to tell that there is another cluster", n)
		}
		w.devices = append(w.devices, apart)
		w.haltAll()
	})
}

// Only members can end the copy check of a device that starts, and answers of
// other devices cost no memory: a device with the key can answer under any
// number of IDs. A run that this device never made does not end it.
func TestOnlyMembersVouch(t *testing.T) {
	conf := &raft.Configuration{}
	for i := range 3 {
		conf.Members = append(conf.Members, raft.Member{ID: testID(i), Role: raft.Voter})
	}
	cluster := raft.ClusterIDFrom([16]byte{1})
	s, err := New(Config{
		Core: raft.Config{ID: testID(0), ElectionTicks: 30, HeartbeatTicks: 10, Random: func(int) int { return 0 }, Boot: 1},
		Tick: testTick, Session: 1, MadeRun: func(r raft.Run) bool { return r.Session < 100 },
	}, Parts{Comms: (&lan{inbox: map[raft.NodeID]chan raft.Message{}}).port(testID(0)), Log: &card{}, App: &list{}}, raft.Stored{
		State:   raft.HardState{Cluster: cluster, Term: 1},
		Entries: []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryConfig, Config: conf}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.beginCopyCheck()
	for i := range 200 {
		s.receive(raft.Message{Cluster: cluster, From: testID(10 + i), To: testID(0), Body: raft.JoinAnswer{}})
	}
	if s.hello.copyCheck == 0 || len(s.hello.confirmedBy) > 0 {
		t.Errorf("%d strangers confirmedBy", len(s.hello.confirmedBy))
	}
	s.receive(raft.Message{Cluster: cluster, From: testID(2), To: testID(0), Body: raft.JoinAnswer{}})
	if s.hello.copyCheck > 0 {
		t.Error("a member did not count")
	}
	for session, ends := range map[uint64]bool{100: false, 99: true} {
		s.failed = nil
		s.receive(raft.Message{Cluster: cluster, From: testID(2), To: testID(0), Body: raft.JoinAnswer{Known: raft.Run{Boot: 9, Session: session}}})
		if (s.failed != nil) != ends {
			t.Errorf("told of run %d: %v", session, s.failed)
		}
	}
}

// A copy of a blank device, as from a card image taken after the first start,
// takes no part in a founding. Otherwise the other devices could found one
// cluster with each copy.
func TestACopyOfABlankDeviceIsRefused(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := &world{t: t, lan: &lan{inbox: map[raft.NodeID]chan raft.Message{}, cut: map[raft.NodeID]bool{}}}
		for i := range 3 {
			w.devices = append(w.devices, &device{id: testID(i), card: &card{delay: time.Millisecond}, expect: 3})
		}
		w.boot(w.devices[0], nil)
		w.boot(w.devices[1], nil)
		<-time.After(5 * time.Second)
		w.halt(w.devices[0]) // a restart is no copy
		w.boot(w.devices[0], nil)
		<-time.After(5 * time.Second)
		original := w.lan.inbox[testID(0)]
		double := &device{id: testID(0), card: &card{delay: time.Millisecond}, salt: 1 << 40, boot: 1, expect: 3}
		w.boot(double, nil)
		select {
		case err := <-double.ended:
			if !errors.Is(err, ErrCopied) {
				t.Errorf("the copy ended with %v, want ErrCopied", err)
			}
		case <-time.After(time.Minute):
			t.Error("the copy goes on")
			double.stop()
		}
		w.lan.mu.Lock()
		w.lan.inbox[testID(0)] = original
		w.lan.mu.Unlock()
		w.boot(w.devices[2], nil)
		w.eventually("a cluster is founded", func() bool { return w.status(w.devices[0]).Leader != "" })
		w.mustPropose(w.devices[0], "without the copy")
		if st := w.status(w.devices[1]); st.Drops.Foreign > 0 || st.Config.Voters() != 3 {
			t.Errorf("%d foreign messages, %d voters", st.Drops.Foreign, st.Config.Voters())
		}
		w.haltAll()
	})
}
