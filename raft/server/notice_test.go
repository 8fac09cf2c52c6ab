package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// tell sets the notices of a device.
func (w *world) tell(d *device, report, summary string) {
	w.t.Helper()
	if err := d.SetNotices(w.t.Context(), report, summary); err != nil {
		w.t.Fatal(err)
	}
}

// awaitNotices waits until the leader has every follower's notice and every
// follower has the leader's notice.
func (w *world) awaitNotices(when string) {
	w.t.Helper()
	w.eventually("all have the notices "+when, func() bool {
		leader := w.leader()
		got := w.status(leader).Known
		for _, d := range w.devices {
			if d != leader && (got[d.id].Notice != "report of "+string(d.id) || w.status(d).Known[leader.id].Notice != "summary of "+string(leader.id)) {
				return false
			}
		}
		return true
	})
}

// Notices reach the leader and all followers, also after losses, a restart of a
// follower and a change of leader. Afterwards no message carries a notice.
func TestNoticesReachAllAndThenCostNothing(t *testing.T) {
	for _, lossy := range []bool{false, true} {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			w.lan.loseNotices.Store(lossy)
			tellAll := func() {
				for _, d := range w.devices {
					w.tell(d, "report of "+string(d.id), "summary of "+string(d.id))
				}
			}
			quiet := func(when string) {
				t.Helper()
				<-time.After(5 * time.Second) // for the last confirmations
				before := w.lan.notices.Load()
				<-time.After(10 * time.Minute)
				if n := w.lan.notices.Load() - before; n != 0 {
					t.Errorf("%d messages in ten idle minutes %s have notices", n, when)
				}
			}
			tellAll()
			w.awaitNotices("at first")
			quiet("at first")

			follower := w.followers()[0]
			w.halt(follower)
			w.boot(follower, nil)
			w.tell(follower, "report of "+string(follower.id), "summary of "+string(follower.id))
			w.awaitNotices("after a restart")
			quiet("after a restart")

			old := w.leader()
			w.lan.setCut(old.id, true)
			w.eventually("another one leads", func() bool { return w.leader() != old })
			w.lan.setCut(old.id, false)
			w.awaitNotices("after a change of leader")
			quiet("after a change of leader")
			w.haltAll()
		})
	}
}

// A follower without a notice of its own confirms that of the leader.
func TestAnEmptyNoticeConfirms(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		for _, d := range w.devices {
			w.tell(d, "", "summary")
		}
		<-time.After(time.Minute)
		leader, followers := w.leader(), w.followers()
		if err := leader.do(t.Context(), func() {
			for _, d := range followers {
				if leader.peers[d.id].exchange.has != sumOf("summary") {
					t.Errorf("%s has not confirmed the notice", d.id)
				}
			}
		}); err != nil {
			t.Fatal(err)
		}
		w.haltAll()
	})
}

func TestNoticesAreBounded(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 1)
		if err := w.devices[0].SetNotices(t.Context(), "", string(make([]byte, raft.MaxNoticeLen+1))); err == nil {
			t.Error("a notice that is too long was taken")
		}
		w.haltAll()
	})
}

// A device that stops on purpose tells all other members, also if it is the
// leader.
func TestADeviceThatStopsSaysSo(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		for _, d := range []*device{w.followers()[0], w.leader()} {
			w.halt(d)
			w.eventually("the others know", func() bool {
				for _, other := range w.devices {
					if a := w.status(other).Known[d.id]; other != d {
						if ago, ok := a.Left(); !ok || ago > time.Minute {
							return false
						}
					}
				}
				return true
			})
			w.boot(d, nil)
			w.eventually("all are back", func() bool { return w.status(d).Leader != "" })
		}
		w.haltAll()
	})
}
