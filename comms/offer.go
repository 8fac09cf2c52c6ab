package comms

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// The second byte of an offer tells a question from an answer.
const (
	offerAsks    = 1
	offerAnswers = 2
)

// offers is the state of the exchange in which two devices tell each other that they take flows. The exchange begins
// with each session. Comms.mu guards the state.
type offers struct {
	// boot identifies the present boot of the other device.
	boot uint64
	// takesFlow means that the device has sent an offer in this boot.
	takesFlow bool
	// offerDone means that the device has answered.
	offerDone bool
	offeredAt time.Time
	// offerPause is the time after offeredAt until the offer may be repeated.
	offerPause time.Duration
}

// recordSession handles the session of an authentic packet. The caller holds mu.
func (c *Comms) recordSession(p *peer, in seal.Received, now time.Time) {
	p.silent = false
	// After a restart the device has lost its pieces.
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

// offer offers flows to a device, unless it has just done so. The pauses grow, because each packet from the device
// may cause an offer. The caller holds mu.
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

// receiveOffer handles a packet of kindOffer, whose second byte is role. An answer also measures the round trip, which
// two followers need for their first election.
func (c *Comms) receiveOffer(p *peer, role byte, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.takesFlow = true
	switch {
	case role == offerAsks:
		c.queueControl(p, control{link: c.addressed, packet: []byte{kindOffer, offerAnswers}})
	case role == offerAnswers && !p.offerDone:
		p.offerDone = true
		p.out.roundTrip.record(now.Sub(p.offeredAt), now)
	}
}
