package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// moveWindow is the time for which a lock is reserved for the target of a move.
const moveWindow = 5 * time.Second

// cluster is the real state machine of the locks, behind a log that always has a quorum.
type cluster struct {
	locks   *lock.App
	index   raft.Index
	changed chan struct{} // closed with the next entry

	stopped       bool // by `service stop`
	successor     *device
	reservedUntil time.Time
}

func newCluster() cluster {
	return cluster{locks: lock.New(kv.New(kv.Options{})), index: 1, changed: make(chan struct{})}
}

// apply commits a command.
func (w *world) apply(command []byte, err error) error {
	if err != nil {
		return err
	}
	c := &w.cluster
	c.index++
	entry := raft.Entry{Index: c.index, Term: 1, Time: raft.Time(time.Since(w.began).Milliseconds()), Kind: raft.EntryCommand, Data: command}
	if outcome, _ := lock.ParseOutcome(c.locks.Apply(entry)); outcome != lock.Done {
		return fmt.Errorf("the cluster refuses the command with outcome %d", outcome)
	}
	close(c.changed)
	c.changed = make(chan struct{})
	return nil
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

func (w *world) changeSet(by *device, change api.DataChange) error {
	before := w.set("")
	next := lock.Data{ID: change.ID, BeganEmpty: change.BeganEmpty, Revision: raft.Index(change.Revision)}
	var names []string
	for _, id := range change.Current {
		next.Current = append(next.Current, raft.NodeID(id))
		names = append(names, id[:1])
	}
	if err := w.apply(lock.ChangeData(lock.Held{Name: lockName, Token: raft.Index(change.Token)}, raft.NodeID(by.id), next)); err != nil {
		return err
	}
	if change.Token != 0 && w.judge.claimed.Token != change.Token {
		w.judge.claimed = before
		w.judge.claimed.ID = change.ID
	}
	if before.ID != change.ID {
		w.note("%s: gives the data a new ID", by)
		w.judge.chosen = w.judge.intent
	}
	if !slices.Equal(before.Current, change.Current) {
		w.note("%s: current are now %s", by, strings.Join(names, " "))
	}
	return nil
}

// acquire returns the token, or 0.
func (w *world) acquire(d *device, dataID string) uint64 {
	c := &w.cluster
	reserved := c.successor != nil && c.successor != d && time.Now().Before(c.reservedUntil)
	if c.stopped || reserved || w.set("").Holder != "" {
		return 0
	}
	if w.apply(lock.AcquireData(lockName, raft.NodeID(d.id), raft.Time(ttl.Milliseconds()), dataID, lock.Start{})) != nil {
		return 0
	}
	c.successor = nil
	return w.set("").Token
}

func (w *world) release(token uint64) {
	if w.apply(lock.Release(0, lock.Held{Name: lockName, Token: raft.Index(token)})) == nil {
		w.cluster.reservedUntil = time.Now().Add(moveWindow)
	}
}
