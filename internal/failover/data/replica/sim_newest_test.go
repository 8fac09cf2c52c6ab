package replica_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

const (
	// waitsFor is the time for which a takeover must wait for a device whose wrapper or network address is still
	// missing. The product promises 30 s.
	waitsFor = 29 * time.Second
	// usualLoss is the loss below which the warning has a code of its own, which raises no alarm.
	usualLoss = 10 * time.Second
	// bootsWithin is the time for which standbys wait for the last holder after a start of the whole cluster.
	bootsWithin = 2 * time.Minute
	// promptly is the time for a takeover that has nobody to wait for.
	promptly = 2 * time.Second
)

// loss is the newer data of a device that was away at a takeover.
type loss struct {
	device  *device
	version takeover.Version
	at      time.Time
	usual   bool // only the last seconds of a holder, which no standby had
}

// observe notes the version that a device has confirmed, and checks that none is given up without a reason.
func (d *device) observe() {
	if !d.open() {
		return
	}
	had := d.confirmed
	d.confirmed, _ = d.agent.replica.Copy()
	if had.Version == had.Version.Live() {
		had.Version.Number = 0 // the handover gives the holder's folders the number of their last version
	}
	excused := !had.Whole || had.ID != d.w.set("").ID || !d.current() || d.flipped || d.tight || d.edited()
	if has := d.confirmed; !excused && (!has.Whole || (has.ID == had.ID && has.Version.Before(had.Version))) {
		d.w.violate("rule 7: %s has confirmed %v, and now has %v; whole: %t", d, had.Version, has.Version, has.Whole)
	}
}

// newerThan reports whether a device has a later version of the data than another one.
func (d *device) newerThan(other *device) bool {
	own := d.confirmed
	return d != other && own.Whole && own.ID == other.confirmed.ID && other.confirmed.Version.Before(own.Version)
}

func (w *world) beginTake(d *device) {
	d.taking = time.Now()
	if d.firstTake.IsZero() {
		d.firstTake = d.taking
	}
}

// judgeProposal checks rule 5 at the proposal with which a takeover shuts the other devices out.
func (w *world) judgeProposal(d *device, change api.DataChange) {
	if d.taking.IsZero() || change.Token == 0 || change.ID != w.set("").ID {
		return
	}
	for _, other := range w.devices {
		other.observe()
	}
	for _, other := range w.where((*device).current) {
		if !other.newerThan(d) || other.tight || other.edited() || sameFiles(other, d) {
			continue
		}
		if d.steadySince(d.taking) && other.goesBefore(d) {
			w.violate("rule 5: %s takes over with %v, although %s has %v", d, d.confirmed.Version, other, other.confirmed.Version)
		}
		d.outdates = append(d.outdates, loss{device: other, version: other.confirmed.Version, at: time.Now()})
	}
}

// sameFiles reports whether a former holder has written nothing that a device lacks. Its version cannot tell.
func sameFiles(former, d *device) bool {
	if version := former.confirmed.Version; version != version.Live() {
		return false
	}
	own, ownErr := readFolder(d.folder, nil)
	theirs, err := readFolder(former.folder, nil)
	return ownErr != nil || err != nil || own.key == theirs.key // an error is a power cut at this instant
}

// goesBefore reports whether a device is so reachable and able that the present takeover must leave it the lock.
func (d *device) goesBefore(taker *device) bool {
	switch {
	case !d.steadySince(taker.taking) || d.tripped() || d.obstacle == drained || d.drainedAt.After(taker.taking):
		return false
	case d.flipped && !d.open():
		return false // it may have lost its copy
	case d.open() && d.obstacle == able && d.ableAt.Before(taker.taking):
		return true
	}
	return time.Since(taker.firstTake) < waitsFor
}

// judgeWait checks that a takeover only waits for a living device that may have newer data, or for a boot.
func (w *world) judgeWait(d *device, yielded bool) {
	took := time.Since(d.taking)
	if (!yielded && took < promptly) || !d.steadySince(d.taking) {
		return
	}
	if yielded && d.mayAwaitBoot() {
		return
	}
	for _, other := range w.devices {
		other.observe()
		mayBeNewer := other.newerThan(d) || !other.open() || other.ableAt.After(d.taking) || other.flipped || other.edited()
		if other != d && other.heardSince(time.Now().Add(-promptly)) && slices.Contains(d.acquired.set.Current, other.id) && mayBeNewer {
			return
		}
	}
	w.violate("rule 5: %s has waited for %v (yielded: %t), although no living device may have newer data", d, took, yielded)
}

// mayAwaitBoot reports whether a device has lately come back from an outage, and another current one has not.
func (d *device) mayAwaitBoot() bool {
	back := slices.MaxFunc([]time.Time{d.startedAt, d.linkedAt, d.w.cluster.troubled}, time.Time.Compare)
	if d.taking.Sub(back) > bootsWithin+promptly || d.ranUntil.After(d.agent.booted) {
		return false
	}
	return slices.ContainsFunc(d.w.where((*device).current), func(other *device) bool {
		return !other.steadySince(d.taking) && !other.goneAt.After(d.agent.booted)
	})
}

// noteSent notes the program's state when a version first leaves the holder.
func (j *judge) noteSent(request []byte) {
	head, _, _ := bytes.Cut(request, []byte("\n"))
	var message struct {
		Commit *takeover.Copy `json:"commit"`
	}
	if json.Unmarshal(head, &message) != nil || message.Commit == nil {
		return
	}
	if version := message.Commit.Version; j.last != nil && j.sentOn[version] == "" {
		j.sentOn[version] = j.last.state.key
	}
}

// noteLosses is called when the program starts on a device, on the state s.
func (w *world) noteLosses(d *device, s *state) {
	j := &w.judge
	if j.last != nil && j.last.dataID == j.claimed.ID && j.last.state.key != s.key {
		for _, l := range d.outdates {
			if j.sentOn[l.version] == s.key { // the program has made its further changes after that version
				continue
			}
			l.usual = l.version == l.version.Live() && j.last.ended.Sub(j.last.replaced[s.key]) < usualLoss
			j.losses = append(j.losses, l)
		}
	}
	for _, other := range w.devices {
		other.outdates = nil
		other.firstTake = time.Time{}
	}
}

// judgeLosses checks that a warning follows when newer data has turned up and was overwritten.
func (w *world) judgeLosses() {
	for _, l := range slices.Clone(w.judge.losses) {
		d := l.device
		d.observe()
		if !d.ready() || !l.version.Before(d.confirmed.Version) {
			continue
		}
		w.judge.losses = slices.DeleteFunc(w.judge.losses, func(other loss) bool { return other == l })
		if d.flipped || !d.tightSince.IsZero() || d.editedAt.After(l.at) {
			continue // the data may have been gone before it could turn up
		}
		named := func() bool {
			return d.warned[api.WarningDataLost].After(l.at) || (l.usual && d.warned[api.WarningDataUnsent].After(l.at))
		}
		if !w.within(noticeWithin, named) {
			w.fail("rule 5: %s had the newer %v at %.3f, which is overwritten, and no warning says so", d, l.version, l.at.Sub(w.began).Seconds())
		}
	}
}

// Redis saves as it is stopped, also after an hour without a write.
func TestLastWriteOfAQuietProgramIsAUsualLoss(t *testing.T) {
	write := func(w *world) { w.write("ledger", 0, 100) }
	for name, story := range map[string]func(w *world, a *device){
		"the lease stops it": func(w *world, a *device) {
			w.isolate(a)
			write(w)
		},
		"dockerd has stopped it": func(w *world, a *device) {
			write(w)
			w.suspend(a)
			w.sleep(3 * time.Second)
			w.isolate(a)
		},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{}, ledger, func(w *world, a, b *device) {
				w.devices[2].hinder(drained)
				w.sleep(10 * time.Minute)
				story(w, a)
				w.awaitRun(b)
				w.reconnect(a)
				w.expectWarning(a, api.WarningDataUnsent)
			})
		})
	}
}

func TestLastHolderDoesNotWaitForACutOffStandby(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		b.hinder(noAddress)
		w.stopService()
		w.sleep(ttl)
		w.startService()
		for w.set("").Holder == "" {
			w.sleep(time.Millisecond)
		}
		w.isolate(b)
		w.awaitRun(a) // the judge refuses a wait
	})
}

// The first version of a run is newer than the last one of the run before, but has the same files.
func TestNewerVersionIsALossOnlyWithOtherFiles(t *testing.T) {
	for _, copied := range []bool{false, true} {
		t.Run(fmt.Sprint("the write was copied: ", copied), func(t *testing.T) {
			scene(t, setup{devices: 3}, ledger, func(w *world, a, b *device) {
				c := w.devices[2]
				b.hinder(drained)
				c.hinder(drained)
				w.stopService()
				w.sleep(ttl)
				w.startService()
				for w.judge.running() != a {
					w.sleep(time.Millisecond)
				}
				w.isolate(b)
				w.sleep(2 * time.Second)
				w.write("ledger", 0, 100)
				if copied {
					w.sleep(2 * time.Second)
				}
				a.cutPower()
				b.observe()
				c.observe()
				if !c.newerThan(b) {
					w.fail("c has %v, and b %v", c.confirmed, b.confirmed)
				}
				w.reconnect(b)
				b.hinder(able)
				w.awaitRun(b)
				demanded := slices.ContainsFunc(w.judge.losses, func(l loss) bool { return l.device == c })
				c.hinder(able)
				warned := w.warnsSince(c, api.WarningDataLost, w.began)
				if demanded != copied || warned != copied {
					w.fail("the judge demands a warning: %t; c warns: %t", demanded, warned)
				}
			})
		})
	}
}
