package comms

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// flows has the flows to and from a device, on the link with addresses. Comms.mu guards it.
type flows struct {
	boot     uint64 // of the device
	accepted bool   // the device has shown in this boot that it takes pieces
	offers   int    // sent since the last new session

	out     *outflow
	in      inflow
	stalled *batch      // a burst for which the link had no room
	timer   *time.Timer // starts the sender at the next deadline; nil before its first use
	ready   bool        // out may have something to send
}

func newFlows() flows { return flows{out: newOutflow(rand.Uint32())} }

// recordSession handles the session of an authentic packet. After a restart the device has lost its
// pieces, and it may run another release. The caller holds mu.
func (c *Comms) recordSession(p *peer, in seal.Received) {
	if in.Boot != p.boot {
		p.boot = in.Boot
		p.accepted = false
		c.countAbandoned(p.out.abandon())
	}
	if in.Met {
		p.offers = 0
		c.offer(p)
	}
}

// offer tells a device that this one takes pieces. The caller holds mu.
func (c *Comms) offer(p *peer) {
	if p.offers < maxOffers {
		p.offers++
		c.queueControl(p, control{link: c.addressed, packet: []byte{kindOffer}})
	}
}

// repeatOffer answers a fragment, whose sender may have missed the offer.
func (c *Comms) repeatOffer(to raft.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[to]; p != nil {
		c.offer(p)
	}
}

func (c *Comms) countAbandoned(messages int) {
	for range messages {
		c.stats.drop(dropUnacknowledged)
	}
}

// flowsOver reports whether a message for these links can use the flow to a device. The caller holds mu.
func (c *Comms) flowsOver(p *peer, use linkSet) bool {
	return p.accepted && use.has(c.addressed.index)
}

// addToFlow queues a message in the flow to a device. The caller holds mu, and starts the sender.
func (c *Comms) addToFlow(p *peer, in lane, t *transfer, now time.Time) {
	t.size = min(c.addressed.maxPlain()-pieceHeader, math.MaxUint16)
	if !p.out.add(in, t, now) {
		c.stats.drop(dropQueueFull)
		report(t.receipt, false)
		return
	}
	p.ready = true
}

// sendInFlow sends a Raft message over the link with addresses if the flow has a say in it, and reports
// whether it did. plain is the packet of the message.
//
// The flow takes long messages, and the short ones that must not overtake them: a follower rejects
// entries and heartbeats that arrive before earlier entries, and then gets all of them again. It also
// drops the short last piece of a snapshot if that comes early.
func (c *Comms) sendInFlow(p *peer, s *scratch, m outgoing, plain []byte, now time.Time) bool {
	request, isAppend := m.Body.(raft.AppendRequest)
	c.mu.Lock()
	waited, busy := p.out.waiting(laneRaft, now)
	_, isPiece := m.Body.(raft.SnapshotRequest)
	follows := (isAppend || isPiece) && busy
	if !c.flowsOver(p, m.use) || (len(plain) <= c.addressed.maxPlain() && !follows) {
		c.mu.Unlock()
		return false
	}
	if follows && isAppend && len(request.Entries) == 0 && waited > c.cfg.AnswerTimeout/2 {
		c.mu.Unlock()
		c.sendOvertaking(p, s, m.Message, request, now)
		return true
	}
	c.addToFlow(p, laneRaft, &transfer{body: plain[1:]}, now)
	c.mu.Unlock()
	return true
}

// sendOvertaking sends a heartbeat past a message that takes so long that the follower could start an
// election. All logs agree before their first entry, so the follower does not reject it.
func (c *Comms) sendOvertaking(p *peer, s *scratch, m raft.Message, heartbeat raft.AppendRequest, now time.Time) {
	heartbeat.PrevIndex = 0
	heartbeat.PrevTerm = 0
	m.Body = heartbeat
	plain, err := wire.AppendMessage([]byte{kindMessage}, m)
	if err != nil {
		c.dropInvalid(err, now)
		return
	}
	c.sendEncoded(p, s, plain, 1<<c.addressed.index, now)
}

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

// receiveFlow handles an offer, a piece or an ack.
func (c *Comms) receiveFlow(l *link, from raft.NodeID, plain []byte, now time.Time) drop {
	if l != c.addressed {
		return dropMalformed
	}
	if plain[0] == kindPiece {
		return c.receivePiece(from, plain, now)
	}
	a, isAck := parseAck(plain)
	if plain[0] == kindAck && !isAck {
		return dropMalformed
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[from]
	if p == nil {
		return noDrop // recordSource has counted it
	}
	p.accepted = true
	if plain[0] == kindOffer {
		return noDrop
	}
	p.out.acknowledge(a, now)
	if p.out.busy() {
		p.ready = true
		c.startSending(p)
	} else if p.stalled == nil {
		c.wakeAt(p, time.Time{}, now)
	}
	return noDrop
}

// receivePiece stores a piece, acknowledges it on request, and delivers the messages that are due.
func (c *Comms) receivePiece(from raft.NodeID, plain []byte, now time.Time) drop {
	x, data, ok := parsePiece(plain)
	if !ok {
		return dropMalformed
	}
	c.mu.Lock()
	p := c.peers[from]
	if p == nil {
		c.mu.Unlock()
		return noDrop // recordSource has counted it
	}
	p.accepted = true
	due, reason := p.in.add(x, data, func(urgent bool) bool { return c.hasInflowRoom(from, x.total, urgent) }, now)
	stored := p.in.ack
	at := p.addr // not the source of the piece, which a stranger may have sent on
	c.mu.Unlock()
	if x.wantsAck {
		s := &c.ackScratch
		s.inline = true
		s.targets = append(s.targets[:0], at)
		s.piece = appendAck(s.piece[:0], stored)
		c.sendPacket(s, c.addressed, from, s.piece)
	}
	for _, whole := range due {
		if refused := c.deliver(c.addressed, from, whole, true, now); refused != noDrop {
			c.stats.drop(refused)
		}
	}
	return reason
}

// hasInflowRoom reports whether a new message fits into the memory for all flows. Half of it is kept
// for the messages that the lanes of members wait for. So neither the messages behind those nor a
// device that is only invited can block a member. The caller holds mu.
func (c *Comms) hasInflowRoom(from raft.NodeID, bytes int, urgent bool) bool {
	for _, p := range c.peers {
		bytes += p.in.bytes
	}
	return bytes <= maxInflowBytes/2 || (bytes <= maxInflowBytes && urgent && c.trust.IsMember(from))
}

// expireInflows frees the messages whose senders have given up.
func (c *Comms) expireInflows(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if p.in.expire(now) {
			c.stats.drop(dropIncomplete)
		}
	}
}
