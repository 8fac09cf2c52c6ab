package comms

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// The second byte of an offer tells a question from an answer. A release that takes no short pieces sends no second
// byte.
const (
	offerAsks    = 1
	offerAnswers = 2
)

// support is what a device takes in a flow. Each value includes the lower values.
type support uint8

const (
	takesNoFlow support = iota
	takesPieces
	takesShortPieces
)

// offers is the state of the exchange in which two devices tell each other their support. The exchange begins with each
// session. Comms.mu guards the state.
type offers struct {
	// boot identifies the present boot of the other device.
	boot uint64
	// support is what the device has shown in this boot.
	support support
	// offerDone means that the device has answered, or runs a release that never answers.
	offerDone bool
	offeredAt time.Time
	// offerPause is the time after offeredAt until the offer may be repeated.
	offerPause time.Duration
}

// recordSession handles the session of an authentic packet. The caller holds mu.
func (c *Comms) recordSession(p *peer, in seal.Received, now time.Time) {
	p.silent = false
	// After a restart the device has lost its pieces, and it may run another release.
	if in.Boot != p.boot {
		p.offers = offers{boot: in.Boot}
		p.in.ackDue = time.Time{}
		c.countAbandoned(p.out.abandon())
	}
	// A new session starts a new exchange only if the last one is done. With two offers under way, an answer could not
	// measure the round trip.
	if in.Met && p.offerDone {
		p.offerDone = false
		p.offerPause = 0
	}
	if !p.offerDone {
		c.offer(p, now)
	}
}

// offer tells a device what this device takes, unless it has just done so. The pauses grow, because a release without
// flows counts each offer as malformed. The caller holds mu.
func (c *Comms) offer(p *peer, now time.Time) {
	if now.Sub(p.offeredAt) < p.offerPause {
		return
	}
	p.offeredAt = now
	p.offerPause = nextPause(p.offerPause)
	c.queueControl(p, control{link: c.addressed, packet: []byte{kindOffer, offerAsks}})
}

// repeatOffer answers a fragment with an offer, because the sender of the fragment may have missed the first offer.
func (c *Comms) repeatOffer(to raft.NodeID, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[to]; p != nil {
		c.offer(p, now)
	}
}

// receiveOffer handles a packet of kindOffer. An answer also measures the round trip, which two
// followers need for their first election.
func (c *Comms) receiveOffer(p *peer, plain []byte, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(plain) == 1 {
		p.offerDone = true
		return
	}
	p.support = takesShortPieces
	switch {
	case plain[1] == offerAsks:
		c.queueControl(p, control{link: c.addressed, packet: []byte{kindOffer, offerAnswers}})
	case plain[1] == offerAnswers && !p.offerDone:
		p.offerDone = true
		p.out.roundTrip.record(now.Sub(p.offeredAt), now)
	}
}
