package server

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestTheMembershipIsChangedFromAnyDevice(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		f := w.followers()
		change := func(kind raft.ChangeKind) error {
			return f[0].ChangeMember(timeout(t, 5*time.Second), raft.Change{Kind: kind, ID: f[1].id})
		}
		if err := change(raft.Demote); err != nil {
			t.Fatal(err)
		}
		w.eventually("the device gets its vote back", func() bool { return w.status(w.leader()).Config.IsVoter(f[1].id) })
		if err := change(raft.Promote); !errors.Is(err, raft.ErrBadChange) {
			t.Errorf("promoting a voter: %v, want ErrBadChange", err)
		}
		w.haltAll()
	})
}

// A removed device learns of its removal, even if it was off at the time. It
// disturbs no other device, and comes back only when an operator admits it
// again.
func TestARemovedDeviceLearnsIt(t *testing.T) {
	for _, off := range []bool{false, true} {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			l, gone := w.leader(), w.followers()[0]
			term := w.status(l).Term
			w.lan.setCut(gone.id, off)
			if err := l.ChangeMember(timeout(t, 5*time.Second), raft.Change{Kind: raft.Remove, ID: gone.id}); err != nil {
				t.Fatal(err)
			}
			w.lan.setCut(gone.id, false)
			w.eventually("the removed device knows", func() bool { return w.status(gone).Removed })
			<-time.After(time.Minute)
			if st := w.status(l); len(st.Config.Members) != 2 || st.Term != term || st.Role != raft.Leader {
				t.Errorf("a minute later: %d members, term %d (was %d), %v", len(st.Config.Members), st.Term, term, st.Role)
			}
			add := raft.Change{Kind: raft.AddLearner, ID: gone.id, Name: "back"}
			if err := l.ChangeMember(timeout(t, 5*time.Second), add); err != nil {
				t.Fatal(err)
			}
			w.eventually("it is back", func() bool { st := w.status(gone); return !st.Removed && st.Config.IsVoter(gone.id) })
			w.haltAll()
		})
	}
}

// TestALeaderLeaves: a leader that is removed or demoted hands over, so writes
// continue before an election timeout has passed.
func TestALeaderLeaves(t *testing.T) {
	for _, kind := range []raft.ChangeKind{raft.Remove, raft.Demote} {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			l := w.leader()
			rest := w.followers()
			began := time.Now()
			if err := l.ChangeMember(timeout(t, 5*time.Second), raft.Change{Kind: kind, ID: l.id}); err != nil {
				t.Fatal(err)
			}
			w.mustPropose(rest[0], "without it")
			if took, most := time.Since(began), time.Duration(l.cfg.Core.ElectionTicks)*testTick/2; took > most {
				t.Errorf("change %d: the next write is committed after %v, want at most %v", kind, took, most)
			}
			w.haltAll()
		})
	}
}

// TestARemovedDeviceSaysSo: clients of a removed device get an error at once,
// also after a restart, and no matter which device handled the removal.
func TestARemovedDeviceSaysSo(t *testing.T) {
	for _, c := range []struct{ leads, asked bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			gone, other := w.leader(), w.followers()[0]
			if !c.leads {
				gone, other = other, gone
			}
			by := other
			if c.asked {
				by = gone
			}
			if err := by.ChangeMember(timeout(t, 5*time.Second), raft.Change{Kind: raft.Remove, ID: gone.id}); err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
			for range 2 {
				w.eventually("it knows", func() bool { return w.status(gone).Removed })
				began := time.Now()
				if _, err := w.propose(gone, "refused", 10*time.Second); !errors.Is(err, raft.ErrRemoved) {
					t.Errorf("%+v: a write: %v, want ErrRemoved", c, err)
				}
				if err := gone.Barrier(timeout(t, 10*time.Second)); !errors.Is(err, raft.ErrRemoved) {
					t.Errorf("%+v: a read: %v, want ErrRemoved", c, err)
				}
				if took := time.Since(began); took > 0 {
					t.Errorf("%+v: they are refused after %v, want at once", c, took)
				}
				w.halt(gone)
				w.boot(gone, nil)
			}
			w.haltAll()
		})
	}
}

func TestLeadershipIsHandedOverFromAnyDevice(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		for i, d := range append(w.devices, w.devices...) {
			to := w.devices[(i+1)%3].id
			if got, err := d.Transfer(timeout(t, 5*time.Second), to); err != nil || got != to {
				t.Fatalf("from %s to %s: %s leads, %v", d.id, to, got, err)
			}
			w.mustPropose(d, "and on")
		}
		l := w.leader()
		if got, err := l.Transfer(timeout(t, 5*time.Second), ""); err != nil || got == l.id || got == "" {
			t.Errorf("to anyone: %q leads, %v", got, err)
		}
		if _, err := w.leader().Transfer(timeout(t, 5*time.Second), testID(9)); !errors.Is(err, raft.ErrNoSuccessor) {
			t.Errorf("to a stranger: %v, want ErrNoSuccessor", err)
		}
		w.haltAll()
	})
}

// TestALivingVoterIsKeptBesideADeadOne: one of three voters is dead, so the
// other two are both needed. Each device refuses at once to remove or demote one
// of them. The dead voter can be removed, and after that another one.
func TestALivingVoterIsKeptBesideADeadOne(t *testing.T) {
	for _, kind := range []raft.ChangeKind{raft.Remove, raft.Demote} {
		for deadLeads := range 2 { // the next leader has never heard the dead voter, and must not count it as alive
			testenv.Bubble(t, func(t *testing.T) {
				w := start(t, 3)
				dead := w.followers()[0]
				if deadLeads == 1 {
					dead = w.leader()
				}
				w.halt(dead)
				alive := slices.DeleteFunc(slices.Clone(w.devices), func(d *device) bool { return d == dead })
				w.eventually("one of the others leads, and has not heard the dead voter for two heartbeats", func() bool {
					return slices.ContainsFunc(alive, func(d *device) bool {
						st := w.status(d)
						return st.Role == raft.Leader && (deadLeads == 1 || st.Peers[dead.id].Silent > 2*d.cfg.Core.HeartbeatTicks)
					})
				})
				for _, by := range alive {
					for _, who := range alive {
						began := time.Now()
						err := by.ChangeMember(timeout(t, 10*time.Second), raft.Change{Kind: kind, ID: who.id})
						if !errors.Is(err, raft.ErrNoQuorum) {
							t.Errorf("change %d of %s on %s: %v, want ErrNoQuorum", kind, who.id, by.id, err)
						}
						if took := time.Since(began); took > 2*time.Duration(by.cfg.Core.ElectionTicks)*testTick {
							t.Errorf("change %d is refused after %v", kind, took)
						}
					}
				}
				w.mustPropose(alive[0], "the cluster works")
				for _, who := range []*device{dead, alive[0]} {
					if err := alive[1].ChangeMember(timeout(t, 10*time.Second), raft.Change{Kind: raft.Remove, ID: who.id}); err != nil {
						t.Errorf("remove %s: %v", who.id, err)
					}
				}
				w.mustPropose(alive[1], "one is left")
				w.boot(dead, nil)
				w.haltAll()
			})
		}
	}
}
