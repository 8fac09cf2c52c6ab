package comms

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// flows has the flows to and from a device, on the link with addresses. Comms.mu guards it.
type flows struct {
	offers
	// silent means that the flow has timed out, and that no packet has arrived since. sendBurst sets it, and
	// recordSession clears it.
	silent bool
	// confirmedAt is the time of the last call of confirmer.Confirm.
	confirmedAt time.Time

	out *outflow
	in  inflow
	// stalled is a burst for which the link had no room, or nil.
	stalled *batch
	// timer starts the sender at the next deadline. It is nil before its first use.
	timer *time.Timer
	// ready means that out may have something to send.
	ready bool
}

func newFlows() flows { return flows{out: newOutflow(rand.Uint32())} }

func (c *Comms) countAbandoned(messages int) {
	for range messages {
		c.stats.drop(dropUnacknowledged)
	}
}

// flowsOver reports whether a message for these links can use the flow to a device. The caller holds mu.
func (c *Comms) flowsOver(p *peer, use linkSet) bool {
	return p.takesFlow && use.has(c.addressed.index)
}

// takesShort reports whether a lane takes a short message now. The caller holds mu.
func (c *Comms) takesShort(p *peer, in lane) bool {
	switch {
	case !p.takesFlow || p.silent:
		return false
	case p.out.roundTrip.exceeds(c.cfg.AnswerTimeout / 2):
		// The link is congested, or so long that a heartbeat makes up for a loss almost as soon as a repetition. Acks
		// would only add to the load. One piece at a time still measures the round trip.
		return in == laneUnordered && !p.out.busy()
	}
	return true
}

// pieceSize returns the largest size of a piece's data, in bytes.
func (c *Comms) pieceSize() int { return min(c.addressed.maxPlain()-pieceHeader, math.MaxUint16) }

// addToFlow queues a message in the flow to a device. The caller holds mu, and starts the sender.
func (c *Comms) addToFlow(p *peer, in lane, t *transfer, now time.Time) {
	t.size = c.pieceSize()
	if !p.out.add(in, t, now) {
		c.stats.drop(dropQueueFull)
		report(t.receipt, false)
		return
	}
	p.ready = true
}

// sendInFlow sends a Raft message over the link with addresses, and reports whether it did. If not, the caller has to
// send the message once. plain is the packet of the message.
func (c *Comms) sendInFlow(p *peer, s *scratch, m outgoing, plain []byte, now time.Time) bool {
	body := plain[1:]
	switch c.chooseDeliveryMode(p, m, len(body), now) {
	case sentInOrder:
		if !c.sendShort(p, s, laneRaft, body, now) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.addToFlow(p, laneRaft, &transfer{body: body}, now)
		}
		return true
	case sentUnordered:
		return c.sendShort(p, s, laneUnordered, body, now)
	case sentOvertaking:
		c.sendOvertaking(p, s, m.Message, now)
		return true
	default:
		return false
	}
}

// chooseDeliveryMode returns the deliveryMode of a message that has size bytes when it is encoded.
func (c *Comms) chooseDeliveryMode(p *peer, m outgoing, size int, now time.Time) deliveryMode {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.flowsOver(p, m.use) {
		return sentOnce
	}
	waited, busy := p.out.waiting(laneRaft, now)
	return deliveryModeOf(m.Message, flowState{
		long:    size > c.pieceSize(),
		repeats: c.takesShort(p, laneRaft),
		paced:   p.out.paces(laneRaft),
		stuck:   busy && waited > c.cfg.AnswerTimeout/2,
	})
}

// sendShort sends a message as a short piece, and reports whether the flow could take it at once.
func (c *Comms) sendShort(p *peer, s *scratch, in lane, body []byte, now time.Time) bool {
	if len(body) > c.pieceSize() || !c.packShort(p, s, in, body, now) {
		return false
	}
	c.target(p, c.addressed, s, now)
	c.sendPacket(s, c.addressed, p.id, s.piece)
	return true
}

// packShort adds a short piece to the flow, and puts its packet into s.piece. The packet carries the ack that
// the device waits for, if both fit.
func (c *Comms) packShort(p *peer, s *scratch, in lane, body []byte, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	// A stalled burst would count as lost if this piece overtook it.
	if !c.takesShort(p, in) || p.stalled != nil {
		return false
	}
	x, ok := p.out.addShort(in, &transfer{body: body, size: c.pieceSize()}, now)
	if !ok {
		return false
	}
	s.piece = slices.Grow(s.piece[:0], maxDelayedAck+pieceHeader+len(body))
	if maxDelayedAck+len(body) <= x.size {
		s.piece = p.in.takeAck(s.piece, now)
	}
	s.piece = x.appendTo(s.piece)
	c.schedule(p, now)
	return true
}

// sendOvertaking sends a heartbeat past the messages in laneRaft. If the heartbeat travels as a piece, its ack also
// shows whether those messages are lost.
func (c *Comms) sendOvertaking(p *peer, s *scratch, heartbeat raft.Message, now time.Time) {
	plain, err := wire.AppendMessage([]byte{kindMessage}, overtaking(heartbeat))
	if err != nil {
		c.dropInvalid(err, now)
		return
	}
	if !c.sendShort(p, s, laneUnordered, plain[1:], now) {
		c.sendEncoded(p, s, plain, 1<<c.addressed.index, now)
	}
}

// sendOwedAck sends the ack that no piece has carried. The caller holds mu, and sendOwedAck unlocks it.
func (c *Comms) sendOwedAck(p *peer, s *scratch, now time.Time) {
	s.piece = p.in.takeAck(s.piece[:0], now)
	s.targets = append(s.targets[:0], p.addr)
	c.mu.Unlock()
	c.sendPacket(s, c.addressed, p.id, s.piece)
}

// schedule starts the sender of a flow if pieces wait for it, and otherwise sets the timer. The caller holds mu.
func (c *Comms) schedule(p *peer, now time.Time) {
	if p.stalled != nil || p.out.backlogged() {
		p.ready = true
		c.startSending(p)
		return
	}
	c.wakeAt(p, p.deadline(now), now)
}

// deadline returns when the sender has work at the latest. The zero time means never.
func (f *flows) deadline(now time.Time) time.Time { return earlier(f.out.deadline(now), f.in.ackDue) }

// wakeAt starts the sender of a flow at a time. The zero time means never. The caller holds mu.
func (c *Comms) wakeAt(p *peer, at, now time.Time) {
	switch {
	case at.IsZero() && p.timer == nil:
	case at.IsZero():
		p.timer.Stop()
	case p.timer != nil:
		p.timer.Reset(at.Sub(now))
	default:
		p.timer = time.AfterFunc(at.Sub(now), func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			p.ready = true
			c.startSending(p)
		})
	}
}
