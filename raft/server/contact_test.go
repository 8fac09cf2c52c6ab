package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// LeaderContact must not wait for the loop or for the disk.
func TestLeaderContact(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		const heartbeat, election = 10 * testTick, 30 * testTick
		leader, follower := w.leader(), w.followers()[0]
		if ago, ok := leader.LeaderContact(); !ok || ago != 0 {
			t.Errorf("on the leader: %v, %v", ago, ok)
		}
		if ago, ok := follower.LeaderContact(); !ok || ago > 2*heartbeat {
			t.Errorf("on a follower: %v, %v", ago, ok)
		}
		w.lan.setCut(leader.id, true)
		w.lan.setCut(follower.id, true)
		<-time.After(time.Minute)
		if ago, ok := follower.LeaderContact(); !ok || ago < time.Minute || ago > time.Minute+2*heartbeat {
			t.Errorf("on a follower that was cut off for a minute: %v, %v", ago, ok)
		}
		if ago, ok := leader.LeaderContact(); !ok || ago < time.Minute-heartbeat || ago > time.Minute+election {
			t.Errorf("on a leader that was cut off for a minute: %v, %v", ago, ok)
		}
	})
}

func TestNoLeaderContact(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := &world{t: t, lan: &lan{inbox: map[raft.NodeID]chan raft.Message{}, cut: map[raft.NodeID]bool{}}}
		d := &device{id: testID(0), card: &card{}}
		w.devices = append(w.devices, d)
		w.boot(d, nil)
		defer w.haltAll()
		<-time.After(time.Minute)
		if ago, ok := d.LeaderContact(); ok {
			t.Errorf("before there was a leader: %v", ago)
		}
	})
}
