package agentsim

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

const (
	// callTime is the time that the agent gives a call by default.
	callTime = 10 * time.Second
	// afterGap is the time from the end of a gap to that of a write, if the leader has stayed.
	afterGap = 5 * time.Second
	// keptAfter is the age from which a change outlasts a power cut on a device that boots alone.
	keptAfter = 30 * time.Second
)

// settleTime lets the status notice every fault. The slowest one is a member that falls behind, after four election timeouts.
func (w *world) settleTime() time.Duration { return 6*w.election() + 15*time.Second }

// recoveryTime limits the wait for a cluster without faults. It covers the TTL of a dead worker, and a log that tries to grow again.
func (w *world) recoveryTime() time.Duration { return w.stretch(time.Minute) + 2*time.Minute }

// rest leaves the cluster quiet. In a busy round, the next election would hide what a single fault has left behind.
// So a cluster that is fine then gets some more faults, one at a time.
func (w *world) rest() {
	w.network.setNoise(noise{})
	repaired := w.dice.chance(70)
	w.note("QUIET; everything is repaired: %v", repaired)
	if repaired {
		w.repairAll()
	}
	members := w.judgeStatus()
	for _, strike := range []func([]*device){w.rebootOne, w.writeThroughGap, w.bootAlone, w.loseLog} {
		if members == nil || !repaired || w.failed() {
			return
		}
		strike(members)
		members = w.judgeStatus()
	}
}

// judgeStatus lets the status settle, and holds "fine" to its word. It returns the members if the status is fine.
func (w *world) judgeStatus() []*device {
	time.Sleep(w.settleTime())
	members := w.fineMembers()
	if members != nil {
		w.count("judged: a status of fine")
	}
	for _, d := range members {
		w.writeAndRead(d)
	}
	return members
}

// rebootOne cuts the power of a device just after a write.
func (w *world) rebootOne(members []*device) {
	time.Sleep(100 * time.Millisecond) // so that the write is on all cards
	w.reboot(oneOf(w.dice, members...))
}

// loseLog boots a device without its log. It has to take its old place under a new ID, without the operator.
func (w *world) loseLog(members []*device) {
	d := oneOf(w.dice, members...)
	before := d.status()
	if len(votersOf(before)) < leastVoters {
		return
	}
	d.cutPower()
	d.card.forgetWrites()
	w.must(os.Remove(filepath.Join(d.card.dir, logName)))
	d.boot(0)
	w.count("judged: lost logs")
	w.await(d.name+" takes its old place", w.settleTime(), func() error {
		if s := d.status(); s == nil || s.Node.State != "member" || isMember(s, before.Node.ID) {
			return fmt.Errorf("it has not replaced %s", before.Node.ID)
		}
		return nil
	})
}

// fineMembers returns the members of a device whose status says "fine", and still does a heartbeat later.
func (w *world) fineMembers() (members []*device) {
	isFine := func(d *device) bool {
		s := d.status()
		return s != nil && s.Answer.Level == api.LevelFine
	}
	fine := slices.DeleteFunc(slices.Clone(w.all), func(d *device) bool { return !isFine(d) })
	time.Sleep(w.heartbeat)
	w.noteStatus()
	witness := slices.IndexFunc(fine, isFine)
	if witness < 0 {
		return nil
	}
	cluster := fine[witness].status()
	for _, d := range w.all {
		if s := d.status(); s != nil && isMember(cluster, s.Node.ID) {
			members = append(members, d)
		}
	}
	if len(members) != len(cluster.Members) {
		w.violate("%s says %q, but only %d of its %d members run", fine[witness].name, cluster.Answer.Text, len(members), len(cluster.Members))
	}
	return members
}

func (w *world) writeAndRead(d *device) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*callTime)
	defer cancel()
	value := fmt.Sprint(d.name, time.Now().UnixMilli())
	if _, err := d.client.Put(ctx, "probe", []byte(value), client.PutOptions{}); err != nil {
		w.violate("the status is fine, but a write through %s fails: %v", d.name, err)
		return
	}
	if got, err := d.client.Get(ctx, "probe", client.GetOptions{}); err != nil || string(got.Value) != value {
		w.violate("the status is fine, but a read of %q through %s returns %q: %v", value, d.name, got.Value, err)
	}
}

// writeThroughGap breaks all connections at some moment of a write.
func (w *world) writeThroughGap(members []*device) {
	d := oneOf(w.dice, members...)
	_, before := w.leader()
	ended := make(chan error)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, err := d.client.Put(ctx, "probe", nil, client.PutOptions{})
		ended <- err
	}()
	time.Sleep(time.Duration(w.dice.below(8)) * w.delay)
	w.note("a write through %s meets a gap", d.name)
	w.interrupt(w.dice.upTo(min(w.heartbeat, 10*time.Second)))
	over := time.Now()
	err := <-ended
	if _, after := w.leader(); after == nil || after.Node.Term != before.Node.Term {
		return // an election takes its own time
	}
	w.count("judged: writes through a gap")
	if late := time.Since(over); err != nil || late > afterGap {
		w.violate("a write through %s ends %v after a gap: %v", d.name, late, err)
	}
}

// bootAlone cuts the power of all devices, and starts one.
func (w *world) bootAlone(members []*device) {
	d := oneOf(w.dice, members...)
	want, _, err := d.staleKeys("probe")
	w.must(err)
	time.Sleep(keptAfter)
	for _, other := range w.all {
		other.cutPower()
	}
	d.boot(0)
	time.Sleep(time.Second)
	w.count("judged: lone boots")
	if got, _, err := d.staleKeys("probe"); err != nil || !maps.Equal(got, want) {
		w.violate("%s had %v, and boots alone with %v: %v", d.name, want, got, err)
	}
	w.repairAll()
}

// version tells the values of a key apart.
type version struct {
	index uint64
	value string
}

// staleKeys returns the state of this device.
func (d *device) staleKeys(prefix string) (keys map[string]version, applied uint64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	list, err := d.client.ListAll(ctx, prefix, client.ListOptions{Stale: true})
	if err != nil {
		return nil, 0, err
	}
	keys = map[string]version{}
	for _, item := range list.Items {
		value, err := item.Data()
		if err != nil {
			return nil, 0, err
		}
		keys[item.Key] = version{item.Index, string(value)}
	}
	return keys, list.Applied, nil
}

// fullSubscriptionEvery says which seeds fill a subscription. They are few, because the large state takes seconds.
const fullSubscriptionEvery = 6

// converge ends all faults, and demands that all devices become members with the same state.
func (w *world) converge() {
	w.note("THE FAULTS END")
	w.repairAll()
	w.await("all devices are members", 2*w.recoveryTime(), func() error { return w.operator.gather(w.all) })
	w.subscribeAll()
	if w.seed%fullSubscriptionEvery == 1 {
		w.holdProducerBack()
		w.drainJobs()
	}
	w.proposeLast()
	w.drainJobs()
	w.await("all devices have the same state", w.recoveryTime(), func() error {
		want, index, err := w.all[0].staleKeys("")
		if err != nil {
			return err
		}
		for _, d := range w.all[1:] {
			got, applied, err := d.staleKeys("")
			if err != nil || applied != index {
				return fmt.Errorf("%s has applied %d and %s %d: %v", w.all[0].name, index, d.name, applied, err)
			}
			if !maps.Equal(got, want) {
				w.violate("%s and %s have different keys at index %d", w.all[0].name, d.name, index)
			}
		}
		return nil
	})
}
