package server

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func slowHeartbeat(w *world) { w.heartbeatTicks = int(30 * time.Second / testTick) }

// within fails if f takes longer than limit in virtual time.
func (w *world) within(limit time.Duration, what string, f func()) {
	w.t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took > limit {
		w.t.Errorf("%s took %v, want at most %v", what, took, limit)
	}
}

func TestNobodyWaitsForASlowHeartbeat(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startWith(t, 5, slowHeartbeat)
		defer w.haltAll()
		exchange := func() {
			for _, d := range w.devices {
				w.tell(d, "report of "+string(d.id), "summary of "+string(d.id))
			}
			w.awaitNotices("with a slow heartbeat")
		}
		<-time.After(time.Minute) // until the cluster is idle
		w.within(time.Second, "the first exchange", exchange)
		w.within(time.Second, "a transfer", func() {
			if _, err := w.leader().Transfer(t.Context(), ""); err != nil {
				t.Error(err)
			}
			exchange()
		})
		w.lan.answersLate = testTick // so the first heartbeat arrives during the copy check
		for _, d := range w.followers() {
			w.halt(d)
			<-time.After(5 * time.Second)
			w.boot(d, nil)
			w.within(time.Second/2, "a restart", exchange)
		}
		follower := w.followers()[0]
		known := w.status(w.leader()).Known[follower.id]
		if _, left := known.Left(); left {
			t.Error("a member that is back counts as stopped")
		}

		<-time.After(time.Minute) // for the last confirmations
		w.lan.setCut(follower.id, true)
		w.tell(w.leader(), "", "news")
		<-time.After(90 * time.Second) // the election timeout, which ends the reminders
		before := w.lan.notices.Load()
		<-time.After(10 * time.Minute)
		if n := w.lan.notices.Load() - before; n > 30 {
			t.Errorf("%d messages in 20 heartbeats have notices, with one silent member", n)
		}
	})
}

func TestRestartOfACrashedLeaderStartsAnElection(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startWith(t, 3, slowHeartbeat)
		defer w.haltAll()
		<-time.After(time.Minute) // until the cluster is idle
		old := w.leader()
		w.mustPropose(old, "before")
		old.card.set(0, errors.New("broken")) // it ends without a handover
		_, _ = w.propose(old, "fatal", time.Second)
		<-old.ended
		<-time.After(time.Second) // its last messages arrive
		old.card.set(0, nil)
		w.boot(old, nil)
		w.within(2*time.Second, "the election", func() { w.leader() })
	})
}

func TestRefusedDeviceMeetsAnInvitation(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var open atomic.Bool
		w := startWith(t, 1, func(w *world) {
			slowHeartbeat(w)
			w.mayJoin = open.Load
		})
		defer w.haltAll()
		late := &device{id: testID(1), card: &card{}}
		w.devices = append(w.devices, late)
		w.boot(late, nil)
		<-time.After(3 * time.Hour)
		open.Store(true)
		<-time.After(70 * time.Second)
		if w.status(late).Leader == "" {
			t.Error("the device has not joined")
		}
	})
}

// Whenever in the pause between two heartbeats a follower has died, no command relies on it.
func TestNoCommandReliesOnADeadMember(t *testing.T) {
	for name, command := range map[string]func(w *world, leader, living, dead *device){
		"remove the other": func(w *world, leader, living, _ *device) {
			err := leader.ChangeMember(timeout(w.t, 10*time.Second), raft.Change{Kind: raft.Remove, ID: living.id})
			if !errors.Is(err, raft.ErrNoQuorum) {
				w.t.Errorf("the removal: %v", err)
			}
		},
		"remove it": func(w *world, _, living, dead *device) {
			if err := living.ChangeMember(timeout(w.t, 10*time.Second), raft.Change{Kind: raft.Remove, ID: dead.id}); err != nil {
				w.t.Error(err)
			}
		},
		"transfer": func(w *world, leader, _, dead *device) { _, _ = leader.Transfer(timeout(w.t, time.Second), dead.id) },
		"restart": func(w *world, leader, _, _ *device) {
			w.halt(leader)
			w.boot(leader, nil)
		},
	} {
		for phase := range 10 {
			t.Run(fmt.Sprint(name, " in phase ", phase), func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					w := startWith(t, 3, slowHeartbeat)
					defer w.haltAll()
					<-time.After(time.Minute + time.Duration(3*phase)*time.Second)
					living := w.followers()[phase%2]
					dead := w.followers()[1-phase%2]
					w.lan.setCut(dead.id, true)
					<-time.After(5 * time.Second)
					w.within(10*time.Second, "the command and a write", func() {
						command(w, w.leader(), living, dead)
						w.mustPropose(living, "after")
					})
				})
			})
		}
	}
}
