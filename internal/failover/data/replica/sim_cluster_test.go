package replica_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// heartbeat is the period at which the leader looks for silent holders.
const heartbeat = 250 * time.Millisecond

// cluster is the shipped state machine of the locks and the shipped lock.Lessor, behind a model of the log. The
// leader and its quorum are members without data, so a single device with data can reach a quorum.
type cluster struct {
	locks  *lock.App
	app    *envelope.App
	lessor *lock.Lessor
	index  raft.Index
	term   raft.Term
	// changed is closed with the next entry, and with each change of the network or of a person's orders.
	changed chan struct{}

	outage    bool      // there is no quorum
	ledBefore raft.Time // the begin of the last outage
	delay     delay     // for the next proposal
	delayed   int       // proposals that have failed, and will still commit
	troubled  time.Time // the end of the last outage or delay

	stopped   bool    // by `service stop`
	preferred *device // by --prefer, or nil
}

// delay makes a proposal commit although its caller has got an error.
type delay struct {
	by       time.Duration // 0: none
	onlyData bool          // it waits for a change of the data set
}

func newCluster() cluster {
	locks := lock.New(kv.New(kv.Options{}))
	leader := raft.NodeID(strings.Repeat("f", raft.NodeIDLen))
	return cluster{
		locks: locks, app: envelope.New(locks), lessor: lock.NewLessor(&locks.State, leader),
		index: 1, term: 1, changed: make(chan struct{}),
	}
}

func (w *world) clusterTime() raft.Time { return raft.Time(time.Since(w.began).Milliseconds()) }

func (w *world) broadcast() {
	close(w.cluster.changed)
	w.cluster.changed = make(chan struct{})
}

// until waits in any goroutine but the driver, and reports whether ctx has lasted. It calls met with mu held.
func (w *world) until(ctx context.Context, met func() bool) bool {
	for ctx.Err() == nil {
		w.mu.Lock()
		done := met()
		changed := w.cluster.changed
		w.mu.Unlock()
		if done {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

func (w *world) appendEntry(kind raft.EntryKind, data []byte) []byte {
	c := &w.cluster
	c.index++
	defer w.broadcast()
	return c.app.Apply(raft.Entry{Index: c.index, Term: c.term, Time: w.clusterTime(), Kind: kind, Data: data})
}

// commit applies the command of a device.
func (w *world) commit(by *device, command []byte) (envelope.Result, error) {
	before := w.set("")
	ready := by.ready()
	result := w.appendEntry(raft.EntryCommand, command)
	after := w.set("")
	if before.Holder != after.Holder && after.Holder == by.id {
		w.note("%s: has the lock", by)
		by.acquired = acquisition{set: before, ready: ready, at: time.Now()}
	}
	if before.Revision != after.Revision {
		w.judgeChange(by, before, after)
	}
	if !slices.Equal(before.Current, after.Current) {
		w.note("%s: current are now %v", by, w.where((*device).current))
	}
	return envelope.ParseResult(result)
}

// commitLate commits a command after a time, whatever has become of its device.
func (w *world) commitLate(by *device, command []byte, after time.Duration) {
	c := &w.cluster
	w.note("%s: a proposal FAILS, and commits in %v", by, after)
	c.delayed++
	w.tasks.Go(func() {
		pause(w.alive, after)
		w.until(w.alive, func() bool {
			if c.outage {
				return false
			}
			w.note("%s: the proposal COMMITS", by)
			_, _ = w.commit(by, command) // nobody waits for the result
			c.delayed--
			c.troubled = time.Now()
			return true
		})
	})
}

// lead revokes the locks of silent devices until the world ends.
func (w *world) lead() {
	c := &w.cluster
	held := func() bool { return !c.outage && c.locks.Lock(lockName).Owner != "" }
	for w.until(w.alive, held) {
		w.locked(func() {
			if !held() {
				return
			}
			if command := c.lessor.Revoke(c.term, c.ledBefore, w.clusterTime()); command != nil {
				w.note("the leader revokes the lock")
				w.appendEntry(raft.EntryCommand, command)
				c.lessor.Revoked(c.term, nil)
			}
		})
		pause(w.alive, heartbeat)
	}
}

func (w *world) loseQuorum() {
	w.note("QUORUM LOST")
	w.cluster.outage = true
	w.cluster.ledBefore = w.clusterTime()
}

// elect ends an outage, if there is one.
func (w *world) elect() {
	c := &w.cluster
	if !c.outage {
		return
	}
	w.note("QUORUM again")
	c.outage = false
	c.troubled = time.Now()
	c.term++
	w.appendEntry(raft.EntryNoOp, nil)
}

// set returns the data set as the agent of a device shows it.
func (w *world) set(self string) api.DataSet {
	l := w.cluster.locks.Lock(lockName)
	d := w.cluster.locks.Data(lockName)
	set := api.DataSet{ID: d.ID, BeganEmpty: d.BeganEmpty, Revision: uint64(d.Revision), Device: self, Holder: string(l.Owner)}
	if l.Owner != "" {
		set.Token = uint64(l.Token)
	}
	for _, id := range d.Current {
		set.Current = append(set.Current, string(id))
	}
	set.Tag = fmt.Sprintf("%s-%d-%d", self, set.Revision, set.Token)
	return set
}
