package lock

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// A clone cannot know when the original last renewed the lock, however long it has been running.
func TestInheritedLockExpiresOneTTLAfterContact(t *testing.T) {
	for _, boot := range []uint64{1, 2} {
		testenv.Bubble(t, func(t *testing.T) {
			c := newCluster()
			if _, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"}); err != nil {
				t.Fatal(err)
			}
			changed := c.locks.Changed()
			c.setOffline(true)
			go NewAgent(&c.locks.State, c, attic, boot, time.Second).Run(t.Context())
			<-time.After(time.Minute)
			c.setOffline(false)
			contact := time.Now()
			<-changed
			if got := time.Since(contact); got <= 10*time.Second || got > 11*time.Second || c.locks.Lock("boiler").Owner != "" {
				t.Errorf("boot %d: after %v the locks are %+v", boot, got, c.locks.Locks())
			}
		})
	}
}

// The next leader may have answered the original.
func TestExpiryIsBoundToTheLeaderOfTheFence(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	clone := NewHolder(&l.app.State, attic, Start{Boot: 2, Agent: 2})
	step := func(now raft.Time) raft.NodeID {
		clone.Unclaimed(now)
		if step, due := clone.Expire(now); due {
			command, err := step.Command()
			l.apply(0, command, err)
			clone.Committed(step, now)
		}
		return l.app.Lock("boiler").Owner
	}
	step(0)
	l.last.Term++
	for _, now := range []raft.Time{ttl + 1, 3 * ttl, 4 * ttl} {
		if step(now) != attic {
			t.Fatalf("the lock is free at %d, within a TTL of the fence of the new leader", now)
		}
	}
	if step(4*ttl+1) != "" {
		t.Error("the lock does not expire under the new leader")
	}
}

func TestRebootEndsATurnAtOnce(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		old := c.agent(attic)
		_, turnErr := old.Acquire(t.Context(), Request{Name: "reboot", TTL: MaxTTL, Address: TurnMark})
		l, err := old.Acquire(t.Context(), Request{Name: "boiler", TTL: MaxTTL})
		if err := errors.Join(turnErr, err); err != nil {
			t.Fatal(err)
		}
		rebooted := NewAgent(&c.locks.State, c, attic, 2, time.Second)
		go rebooted.Run(t.Context())
		synctest.Wait()
		if got := c.locks.Locks(); len(got) != 1 || got[0].Name != "boiler" {
			t.Errorf("the locks after a reboot: %+v", got)
		}
		if _, err := rebooted.Renew(t.Context(), Held{l.Name, l.Token}); !errors.Is(err, ErrLost) {
			t.Errorf("a renewal with a token of another boot: %v", err)
		}
	})
}
