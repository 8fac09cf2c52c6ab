package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// reflash replaces a stopped device by one with an empty card and a new ID.
func (w *world) reflash(d *device, id raft.NodeID) *device {
	fresh := &device{id: id, card: &card{delay: time.Millisecond}, replaces: []raft.NodeID{testID(77), d.id}}
	for i := range w.devices {
		if w.devices[i] == d {
			w.devices[i] = fresh
		}
	}
	w.boot(fresh, nil)
	return fresh
}

// A device that lost its storage takes its old place again without an operator.
// It gets its vote back when it has the whole log.
func TestADeviceThatLostItsStorageHeals(t *testing.T) {
	for victim := range 3 {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			for i := range 50 {
				w.mustPropose(w.devices[i%3], "before")
			}
			old := w.devices[victim]
			w.halt(old)
			fresh := w.reflash(old, testID(8))
			w.eventually("it has the place of the old one", func() bool {
				conf := w.status(w.leader()).Config
				_, there := conf.Member(old.id)
				return !there && conf.IsVoter(fresh.id) && conf.Voters() == 3
			})
			w.eventually("it holds everything", func() bool { return len(fresh.app.all()) == 50 })
			w.halt(w.devices[(victim+1)%3]) // two of three voters are a majority again
			if _, err := w.propose(fresh, "after", 30*time.Second); err != nil {
				t.Error(err)
			}
			w.boot(w.devices[(victim+1)%3], nil)
			w.haltAll()
		})
	}
}

// A change of the voters needs a roll call, which is long over when the device repeats its Join.
func TestADeviceTakesItsOldPlaceWithRareHeartbeats(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const heartbeat = 30 * time.Second
		w := startWith(t, 3, func(w *world) { w.heartbeatTicks = int(heartbeat / testTick) })
		defer w.haltAll()
		old := w.followers()[0]
		w.halt(old)
		fresh := w.reflash(old, testID(8))
		<-time.After(time.Duration(fresh.cfg.Core.ElectionTicks)*testTick + heartbeat + rollCall)
		conf := w.status(w.leader()).Config
		if _, there := conf.Member(old.id); there || !conf.IsVoter(fresh.id) {
			t.Errorf("the configuration is %+v", conf)
		}
	})
}

// No device can take the place of a member that is alive.
func TestNobodyReplacesTheLiving(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		for _, d := range []*device{w.leader(), w.followers()[0]} {
			intruder := &device{id: testID(9), card: &card{delay: time.Millisecond}, replaces: []raft.NodeID{testID(77), d.id}}
			w.devices = append(w.devices, intruder)
			w.boot(intruder, nil)
			<-time.After(2 * time.Minute)
			conf := w.status(d).Config
			if !conf.IsVoter(d.id) || conf.Voters() != 3 || len(conf.Members) != 4 {
				t.Errorf("device %s: the configuration is %+v", d.id, conf)
			}
			if reason := w.status(intruder).JoinReason; reason == "" {
				t.Error("the intruder is not told why")
			}
			w.halt(intruder)
			w.devices = w.devices[:3]
			if err := w.leader().ChangeMember(timeout(t, time.Minute), raft.Change{Kind: raft.Remove, ID: intruder.id}); err != nil {
				t.Fatal(err)
			}
		}
		w.haltAll()
	})
}
