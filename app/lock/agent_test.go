package lock

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// cluster is the Node of all devices of a test. It commits commands at once.
type cluster struct {
	mu      sync.Mutex
	locks   *App
	app     *envelope.App
	began   time.Time
	index   raft.Index
	offline bool          // without a leader
	off     time.Duration // time for which all devices were off; cluster time stands still
	slow    time.Duration // time of a commit
}

func newCluster() *cluster {
	locks := New(kv.New(kv.Options{}))
	return &cluster{locks: locks, app: envelope.New(locks), began: time.Now(), index: 1}
}

func (c *cluster) agent(self raft.NodeID) *Agent {
	a := NewAgent(&c.locks.State, c, self, 1, time.Second)
	a.Contended = func(string) bool { return false } // the order must hold before any device knows of the others
	return a
}

func (c *cluster) setOffline(offline bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offline = offline
}

func (c *cluster) ClusterTime() raft.Time {
	return raft.Time((time.Since(c.began) - c.off) / time.Millisecond)
}

func (c *cluster) Barrier(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offline {
		return raft.ErrNoLeader
	}
	return nil
}

func (c *cluster) Propose(ctx context.Context, command []byte) (envelope.Result, error) {
	if c.slow > 0 {
		<-time.After(c.slow)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offline {
		return envelope.Result{}, raft.ErrNoLeader
	}
	c.index++
	result := c.app.Apply(raft.Entry{Index: c.index, Term: 1, Time: c.ClusterTime(), Kind: raft.EntryCommand, Data: command})
	if ctx.Err() != nil {
		return envelope.Result{}, raft.ErrOutcomeUnknown
	}
	return envelope.ParseResult(result)
}

// A lock may become free just before the end of the caller's wait. The caller still gets the lock
// that the agent takes.
func TestAcquireAtTheLastMoment(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		held, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil {
			t.Fatal(err)
		}
		c.slow = 100 * time.Millisecond
		got := make(chan error)
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, err := c.agent(cellar).Acquire(ctx, Request{Name: "boiler", Wait: time.Hour, Priority: High})
			got <- err
		}()
		<-time.After(5*time.Second - 150*time.Millisecond)
		if err := c.agent(attic).Release(t.Context(), Held{"boiler", held.Token}); err != nil {
			t.Fatal(err)
		}
		if err := <-got; err != nil {
			t.Errorf("the lock belongs to %q, and the waiter hears: %v", c.locks.Lock("boiler").Owner, err)
		}
	})
}

// An acquire command may take effect after the agent has given up waiting. One later call gets that
// lock. Otherwise no program would run until the TTL is over.
func TestLateAcquire(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a := c.agent(attic)
		c.slow = 8 * time.Second
		if _, err := a.Acquire(t.Context(), Request{Name: "boiler"}); !errors.Is(err, raft.ErrOutcomeUnknown) {
			t.Fatalf("a command that takes too long: %v", err)
		}
		began, wrote, token := time.Now(), c.index, c.locks.Lock("boiler").Token
		if l, err := a.Acquire(t.Context(), Request{Name: "boiler"}); err != nil || l.Token != token || time.Since(began) > 0 || c.index != wrote {
			t.Errorf("the next call gets %+v, %v, after %v and %d entries", l, err, time.Since(began), c.index-wrote)
		}
		if l, err := a.Acquire(t.Context(), Request{Name: "boiler"}); !errors.Is(err, ErrNotFree) {
			t.Errorf("two callers get the lock: %+v, %v", l, err)
		}
		if l, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"}); !errors.Is(err, ErrNotFree) {
			t.Errorf("after a restart of the agent, another caller gets the lock: %+v, %v", l, err)
		}
	})
}

// Only one of the waiting devices writes an entry.
func TestOneWaiterWrites(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		first, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil || first.TTL != DefaultTTL {
			t.Fatalf("%+v, %v", first, err)
		}
		results := make(chan error)
		for _, self := range []raft.NodeID{attic, cellar, cellar} {
			go func() {
				_, err := c.agent(self).Acquire(t.Context(), Request{Name: "boiler", Wait: time.Hour})
				results <- err
			}()
		}
		synctest.Wait()
		before := c.index
		if err := c.agent(attic).Release(t.Context(), Held{"boiler", first.Token}); err != nil {
			t.Fatal(err)
		}
		taken := 0
		for range 3 {
			if err := <-results; err == nil {
				taken++
			} else if !errors.Is(err, ErrNotFree) {
				t.Error(err)
			}
		}
		if wrote := c.index - before; taken != 1 || wrote != 2 {
			t.Errorf("%d waiters have the lock, and the release and they wrote %d entries", taken, wrote)
		}
	})
}

// behind is the Node of an agent that has just started and has not applied the latest entries. It
// applies them with the first Barrier.
type behind struct {
	*cluster
	state *App
}

func (b *behind) Barrier(context.Context) error { return b.state.Restore(b.locks.Snapshot()) }

// The agent restarted while the program ended. The lock is free at once, and not after its TTL.
func TestReleaseAfterARestart(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		l, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil {
			t.Fatal(err)
		}
		late := &behind{c, New(kv.New(kv.Options{}))}
		if err := NewAgent(&late.state.State, late, attic, 1, time.Second).Release(t.Context(), Held{"boiler", l.Token}); err != nil {
			t.Error(err)
		}
		if got := c.locks.Lock("boiler"); got.Owner != "" {
			t.Errorf("the release succeeded, and the lock is %+v", got)
		}
	})
}

func TestAgentRefuses(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a, b := c.agent(attic), c.agent(cellar)
		if _, err := a.Acquire(t.Context(), Request{Name: "boiler", TTL: 3999}); !errors.Is(err, ErrBadCommand) {
			t.Errorf("a TTL of less than four election timeouts: %v", err)
		}
		if _, err := a.Acquire(t.Context(), Request{Name: "boiler"}); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, err := b.Acquire(t.Context(), Request{Name: "boiler"}); !errors.Is(err, ErrNotFree) || time.Since(began) > 0 {
			t.Errorf("a try for a held lock: %v after %v", err, time.Since(began))
		}
		if err := b.Move(t.Context(), "pump", attic); !errors.Is(err, ErrLost) {
			t.Errorf("a move of a free lock: %v", err)
		}
	})
}

// A program waits for a lock while it asks for it, and for a moment after each call.
func TestWaiting(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		if _, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"}); err != nil {
			t.Fatal(err)
		}
		a := c.agent(cellar)
		ended := make(chan error)
		go func() {
			_, err := a.Acquire(t.Context(), Request{Name: "boiler", Wait: time.Second})
			ended <- err
		}()
		synctest.Wait()
		if got := a.Waiting(); len(got) != 1 || got[0] != "boiler" {
			t.Errorf("during the call: %q", got)
		}
		if err := <-ended; !errors.Is(err, ErrNotFree) {
			t.Error(err)
		}
		if got := a.Waiting(); len(got) != 1 {
			t.Errorf("just after the call: %q", got)
		}
		<-time.After(waitsOn)
		if got := a.Waiting(); len(got) != 0 {
			t.Errorf("some time after the call: %q", got)
		}
		if _, err := a.Acquire(t.Context(), Request{Name: "heating"}); err != nil || len(a.Waiting()) != 0 {
			t.Errorf("with the lock: %q, %v", a.Waiting(), err)
		}
	})
}

// A device that waits for as many locks as possible goes on waiting for them.
func TestWaitingForAllLocks(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a := newCluster().agent(attic)
		for range 2 {
			for i := range MaxLocksAt(KnownLevel()) {
				a.waits(strconv.Itoa(i), waitsOn)
			}
			<-time.After(waitsOn * 2 / 3)
		}
		if got := len(a.Waiting()); got != MaxLocksAt(KnownLevel()) {
			t.Errorf("the device waits for %d locks", got)
		}
	})
}

// A lock moves only to a device on which a program waits for it.
func TestMoveNeedsWaiter(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a := c.agent(attic)
		held, err := a.Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Move(t.Context(), "boiler", cellar); !errors.Is(err, ErrNoWaiter) {
			t.Errorf("a move to a device without a waiting program: %v", err)
		}
		c.off = askTimeout // back to the time of the question
		got := make(chan error)
		go func() {
			_, err := c.agent(cellar).Acquire(t.Context(), Request{Name: "boiler", Wait: time.Hour})
			got <- err
		}()
		synctest.Wait()
		if l := c.locks.Lock("boiler"); l.Successor != "" {
			t.Errorf("a program that begins to wait after the refusal gets the lock: %+v", l)
		}
		if err := a.Move(t.Context(), "boiler", cellar); err != nil {
			t.Error(err)
		}
		if l, err := a.Renew(t.Context(), Held{"boiler", held.Token}); err != nil || l.Successor != cellar {
			t.Errorf("the owner hears %+v, %v", l, err)
		}
		if err := a.Release(t.Context(), Held{"boiler", held.Token}); err != nil {
			t.Error(err)
		}
		if err := <-got; err != nil {
			t.Error(err)
		}
	})
}

// The preferred device takes a free lock before all others, and asks an owner for it.
func TestPriority(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		held, err := c.agent(attic).Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil {
			t.Fatal(err)
		}
		acquire := func(self raft.NodeID, priority Priority) <-chan error {
			result := make(chan error, 1)
			go func() {
				_, err := c.agent(self).Acquire(t.Context(), Request{Name: "boiler", Wait: time.Hour, Priority: priority})
				result <- err
			}()
			synctest.Wait()
			return result
		}
		low, high := acquire(garage, Low), acquire(cellar, High)
		if l := c.locks.Lock("boiler"); l.Successor != "" {
			t.Errorf("a device that only waits wants to succeed: %+v", l)
		}
		if err := c.agent(attic).Release(t.Context(), Held{"boiler", held.Token}); err != nil {
			t.Fatal(err)
		}
		if err := <-high; err != nil {
			t.Errorf("the device of high priority: %v", err)
		}
		if err := <-low; !errors.Is(err, ErrNotFree) {
			t.Errorf("the device of low priority: %v", err)
		}
		acquire(attic, Claim)
		if l := c.locks.Lock("boiler"); l.Owner != cellar || l.Successor != attic {
			t.Errorf("a device claims the lock, which is %+v", l)
		}
	})
}

// A device that was off does not repeat a job that ran meanwhile.
func TestAcquireWithAnOldState(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c, errDone := newCluster(), errors.New("it ran already")
		_, err := c.agent(attic).Acquire(t.Context(), Request{Name: "backup", Refuse: func() error {
			if c.locks.Lock("backup").Owner == "" {
				return nil // a device that was off does not know it before it has applied its own command
			}
			return errDone
		}})
		if owner := c.locks.Lock("backup").Owner; !errors.Is(err, errDone) || owner != "" {
			t.Errorf("a device that was off: %v, and the owner is %q", err, owner)
		}
	})
}

// Devices that wait for the lock of a job do not repeat the job after its success.
func TestAcquireAfterRun(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a, done, errDone := c.agent(attic), new(atomic.Bool), errors.New("it ran already")
		held, err := a.Acquire(t.Context(), Request{Name: "backup"})
		if err != nil {
			t.Fatal(err)
		}
		other := make(chan error)
		go func() {
			_, err := c.agent(cellar).Acquire(t.Context(), Request{Name: "backup", Wait: time.Hour, Refuse: func() error {
				if done.Load() {
					return errDone
				}
				return nil
			}})
			other <- err
		}()
		<-time.After(time.Second)
		done.Store(true)
		if err := a.Release(t.Context(), Held{"backup", held.Token}); err != nil {
			t.Error(err)
		}
		if err := <-other; !errors.Is(err, errDone) {
			t.Errorf("a device that waited: %v", err)
		}
	})
}
