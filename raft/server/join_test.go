package server

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// A change of leader must not start a search for the cluster, in which every
// device would send to every other one at the same moment.
func TestNobodySearchesWhileALeaderIsReplaced(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 12)
		old := w.leader()
		<-time.After(time.Minute) // until the devices have exchanged their first messages
		before := w.lan.joins.Load()
		w.lan.setCut(old.id, true)
		w.eventually("all others have another leader", func() bool {
			for _, d := range w.devices {
				if leader := w.status(d).Leader; d != old && (leader == "" || leader == old.id) {
					return false
				}
			}
			return true
		})
		if n := w.lan.joins.Load() - before; n > 0 {
			t.Errorf("%d devices searched for the cluster", n)
		}
		w.haltAll()
	})
}

// A refused device asks seldom, so it costs the members almost nothing.
func TestARefusedDeviceAsksSeldom(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startWith(t, 1, func(w *world) { w.manualJoin = true })
		refused := &device{id: testID(5), card: &card{delay: time.Millisecond}, expect: 3}
		w.boot(refused, nil)
		w.devices = append(w.devices, refused)
		w.eventually("the device is refused", func() bool { return w.status(refused).JoinReason != "" })
		<-time.After(2 * time.Minute)
		before := w.lan.joins.Load()
		<-time.After(10 * time.Minute)
		beat := 10 * testTick
		if n, most := w.lan.joins.Load()-before, 1+int64(10*time.Minute/(maxRefusedWait*beat)); n > most {
			t.Errorf("it asked %d times in 10 minutes, want at most %d", n, most)
		}
		w.haltAll()
	})
}

// A closed cluster keeps new devices waiting, and lists them. It takes back a
// member that lost its storage. When it is open again, it admits all waiting
// devices.
func TestClosedCluster(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var open atomic.Bool
		open.Store(true)
		w := startWith(t, 3, func(w *world) { w.mayJoin = open.Load })
		open.Store(false)
		garage := &device{id: testID(9), card: &card{delay: time.Millisecond}}
		w.devices = append(w.devices, garage)
		w.boot(garage, nil)
		w.eventually("the cluster tells that a device waits", func() bool {
			for _, d := range w.devices[:3] {
				if waiting := w.status(d).Applicants; len(waiting) != 1 || waiting[0].ID != garage.id {
					return false
				}
			}
			return w.status(garage).JoinReason != ""
		})
		if _, member := w.status(w.leader()).Config.Member(garage.id); member {
			t.Error("it was admitted")
		}
		old := w.followers()[0]
		w.halt(old)
		fresh := w.reflash(old, testID(8))
		w.eventually("a member that lost its storage is back", func() bool {
			_, there := w.status(w.leader()).Config.Member(old.id)
			return !there && w.status(w.leader()).Config.IsVoter(fresh.id)
		})
		open.Store(true)
		w.eventually("it is admitted", func() bool {
			_, member := w.status(w.leader()).Config.Member(garage.id)
			return member && len(w.status(w.leader()).Applicants) == 0
		})
		w.haltAll()
	})
}

func TestJoinThroughAFollower(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		leader := w.leader().id
		w.lan.mu.Lock()
		w.lan.unlisted = leader
		w.lan.mu.Unlock()
		garage := &device{id: testID(9), card: &card{delay: time.Millisecond}}
		w.devices = append(w.devices, garage)
		w.boot(garage, nil)
		w.eventually("it follows the leader", func() bool { return w.status(garage).Leader == leader })
		w.haltAll()
	})
}

func TestReferralsEndWhenMembersFallSilent(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startWith(t, 1, func(w *world) { w.manualJoin = true })
		garage := &device{id: testID(9), card: &card{delay: time.Millisecond}}
		w.devices = append(w.devices, garage)
		w.boot(garage, nil)
		w.eventually("it hears the member", func() bool { return len(w.status(garage).Referrals) == 1 })
		w.lan.setCut(garage.id, true)
		w.eventually("it hears nobody", func() bool { return len(w.status(garage).Referrals) == 0 })
		w.haltAll()
	})
}

// A leader admits one device at a time. Devices that ask together must not each wait for their next Join.
func TestACrowdIsAdmittedWithoutPauses(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const crowd, flush = 11, time.Second
		w := start(t, 1)
		leader := w.leader()
		leader.card.set(flush, nil)
		began := time.Now()
		for i := range crowd {
			d := &device{id: testID(i + 1), card: &card{delay: flush}}
			w.devices = append(w.devices, d)
			w.boot(d, nil)
		}
		for members := 2; members <= 1+crowd; members++ {
			w.eventually("another one is admitted", func() bool { return len(w.status(leader).Config.Members) >= members })
		}
		if took := time.Since(began); took > 2*crowd*flush { // in virtual time
			t.Errorf("the admissions took %v", took)
		}
		w.haltAll()
	})
}
