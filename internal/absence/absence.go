// Package absence tells a device that is off from one whose agent is only silent, so that the leader can end a
// short lease early (package app/lock). Safety does not depend on its verdicts: a wrong one costs a failover.
//
// When a watched device falls silent, the Detector has it knocked at (package knock), and the other voters too.
// The device is gone if its kernel does not answer while those of a majority do. The Detector has no clock and
// does no I/O.
package absence

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// suspectAfter is more than a heartbeat. A silence that is older than suspectUntil at the first look gets
	// no verdict, because nobody knows who could be reached when it began.
	suspectAfter = 600 * time.Millisecond
	suspectUntil = 2 * suspectAfter
	knockEvery   = 50 * time.Millisecond
	// KnockTime is the time without an answer after which a device is gone.
	KnockTime = 500 * time.Millisecond
	// aloneAfter is the time without the answers of a majority after which the fault may be here, or everywhere.
	aloneAfter = 400 * time.Millisecond
	// A device that is back within hiccupTime was not off, since a boot takes longer. If that has cost it a lease,
	// it gets no verdict for waryTime.
	hiccupTime = 10 * time.Second
	waryTime   = 24 * time.Hour
	// A watched device is knocked at after each proveEvery. It gets a verdict only within provenFor after an
	// answer, because a firewall may drop the knocks.
	proveEvery = 10 * time.Second
	provenFor  = 35 * time.Second
)

// Peer is another member.
type Peer struct {
	ID    raft.NodeID
	Heard time.Time // its last packet
	Voter bool
	// Leased: it has a short lease.
	Leased bool
	// Talks: this device hears it all the time.
	Talks bool
}

func (p Peer) watched() bool { return p.Leased && p.Talks }

// Doubt is the reason why a watched device would get no verdict.
type Doubt uint8

// The doubts.
const (
	Wary   Doubt = iota + 1 // after a hiccup
	Walled                  // it talks, but does not answer knocks
)

// Cluster is what a Detector looks at.
type Cluster struct {
	Peers []Peer
	// Witnesses is the number of other voters that form a majority with this device.
	Witnesses int
}

// Findings is the result of one look.
type Findings struct {
	Knock, Gone []raft.NodeID
	// Hiccups has the devices that were gone, have lost a lease, and have come back too soon.
	Hiccups []raft.NodeID
	Doubts  map[raft.NodeID]Doubt
	// Next is the pause before the next look.
	Next time.Duration
}

// Detector is not safe for concurrent use. Its zero value is ready.
type Detector struct{ doors map[raft.NodeID]*door }

// door is what a Detector knows of one peer.
type door struct {
	knocked, answered time.Time
	silence           time.Time // the last packet before the silence that was looked at last
	suspected         time.Time // zero unless the device is under suspicion for that silence
	watchedSince      time.Time
	gone              bool
	revoked           bool // it has lost its leases while it was gone
	waryUntil         time.Time
}

// Answered notes that a device has answered a knock.
func (d *Detector) Answered(id raft.NodeID, now time.Time) {
	if door := d.doors[id]; door != nil {
		door.answered = now
	}
}

// Look judges the watched peers.
func (d *Detector) Look(now time.Time, c Cluster) Findings {
	d.keepOnly(c.Peers)
	f := Findings{Next: suspectAfter / 2, Doubts: map[raft.NodeID]Doubt{}}
	suspects := false
	for _, p := range c.Peers {
		door := d.doors[p.ID]
		if door.judge(now, p, d.witnesses(now, c.Peers, p.ID) >= c.Witnesses) {
			f.Hiccups = append(f.Hiccups, p.ID)
		}
		if door.gone {
			f.Gone = append(f.Gone, p.ID)
		}
		if doubt := door.doubt(now, p); doubt != 0 {
			f.Doubts[p.ID] = doubt
		}
		if !door.suspected.IsZero() {
			suspects = true
			f.Next = min(f.Next, knockEvery)
		} else if left := suspectAfter - now.Sub(p.Heard); p.watched() && left > 0 {
			f.Next = min(f.Next, left)
		}
	}
	for _, p := range c.Peers {
		door := d.doors[p.ID]
		urgent := suspects && (p.Voter || !door.suspected.IsZero())
		if urgent || (p.watched() && now.Sub(door.knocked) >= proveEvery) {
			door.knocked = now
			f.Knock = append(f.Knock, p.ID)
		}
	}
	return f
}

func (d *Detector) keepOnly(peers []Peer) {
	doors := make(map[raft.NodeID]*door, len(peers))
	for _, p := range peers {
		if doors[p.ID] = d.doors[p.ID]; doors[p.ID] == nil {
			doors[p.ID] = new(door)
		}
	}
	d.doors = doors
}

// witnesses counts the voters beside a suspect that have just answered.
func (d *Detector) witnesses(now time.Time, peers []Peer, suspect raft.NodeID) (count int) {
	for _, p := range peers {
		if p.Voter && p.ID != suspect && now.Sub(d.doors[p.ID].answered) < aloneAfter {
			count++
		}
	}
	return count
}

// judge reports whether the device has had a hiccup. A suspicion outlasts the lease that was its cause, in order
// to see that.
func (o *door) judge(now time.Time, p Peer, witnessed bool) (hiccup bool) {
	silent := now.Sub(p.Heard)
	if o.suspected.IsZero() {
		if p.watched() && silent >= suspectAfter && !p.Heard.Equal(o.silence) {
			o.silence = p.Heard
			if silent < suspectUntil && now.Sub(o.answered) < provenFor && now.After(o.waryUntil) {
				o.suspected = now
			}
		}
		return false
	}
	o.revoked = o.revoked || (o.gone && !p.Leased)
	switch knocked := now.Sub(o.suspected); {
	case !p.Heard.Equal(o.silence) || o.answered.After(o.suspected):
		if hiccup = o.revoked; hiccup {
			o.waryUntil = now.Add(waryTime)
		}
		o.acquit()
	case silent >= hiccupTime || (knocked >= aloneAfter && !witnessed):
		o.acquit()
	default:
		o.gone = knocked >= KnockTime
	}
	return hiccup
}

func (o *door) acquit() {
	o.suspected = time.Time{}
	o.gone = false
	o.revoked = false
}

// doubt gives a newly watched device the time for two knocks. One that is off answers none, with or without a firewall.
func (o *door) doubt(now time.Time, p Peer) Doubt {
	if !p.watched() || now.Sub(p.Heard) >= hiccupTime {
		o.watchedSince = time.Time{}
		return 0
	}
	if o.watchedSince.IsZero() {
		o.watchedSince = now
	}
	switch {
	case now.Before(o.waryUntil):
		return Wary
	case now.Sub(o.answered) >= provenFor && now.Sub(o.watchedSince) > 2*proveEvery:
		return Walled
	}
	return 0
}
