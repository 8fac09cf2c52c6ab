package comms

import (
	"errors"
	"net/netip"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// receivePacket handles one packet and overwrites it. It reports whether the packet was
// authentic.
func (c *Comms) receivePacket(l *link, packet []byte, src netip.AddrPort, now time.Time) bool {
	c.stats.received(len(packet))
	in := l.sealer.Receive(packet)
	if in.Met && c.cfg.Meeting != nil {
		c.cfg.Meeting()
	}
	for _, reply := range in.Replies {
		if in.Routed {
			c.sendControl(in.ReplyTo, control{link: l, sealed: reply})
		} else if c.write(l, reply, in.ReplyTo, src) {
			c.stats.drop(dropSendFull) // the receiver does not wait; the other device repeats its request
		}
	}
	if in.Err != nil {
		c.countRefused(l, in, src, now)
		return false
	}
	if in.From == "" {
		return false
	}
	c.recordSource(l, in, src, now)
	if in.Met && c.cfg.Met != nil {
		c.cfg.Met(in.From)
	}
	if in.Plain != nil {
		if reason := c.dispatch(l, in, src, now); reason != noDrop {
			c.stats.drop(reason)
		}
	}
	return true
}

// learnMembersFor is the time after the start in which a device may take a member for a stranger.
const learnMembersFor = 30 * time.Second

// countRefused counts a refused packet, and logs a warning if a stranger sent it.
func (c *Comms) countRefused(l *link, in seal.Received, src netip.AddrPort, now time.Time) {
	err := in.Err
	var refusal *seal.Refusal
	if !errors.As(err, &refusal) {
		refusal = seal.ErrAuth
	}
	c.stats.drop(drop(refusal.Name))
	if refusal == seal.ErrTwin && c.cfg.Twin != nil {
		c.cfg.Twin(src)
	}
	if !refusal.Stranger {
		return
	}
	from := l.Name()
	if src.IsValid() {
		from = src.String()
	}
	// A device that has just started may not know its members yet. Its reply asks for their proof.
	if len(in.Replies) > 0 && now.Sub(c.began) < learnMembersFor {
		return
	}
	c.stats.recordStranger(from, err, now)
	if c.stats.mayLog(logStranger, now) {
		c.logger.Warn("a packet was dropped that does not belong to this cluster", "from", from, "reason", err)
	}
}

// recordSource records the source of an authentic packet.
func (c *Comms) recordSource(l *link, in seal.Received, src netip.AddrPort, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.lookUp(in.From, now)
	if p == nil {
		c.stats.drop(dropTooManyPeers)
		return
	}
	p.links[l.index].recordPacket(now, c.presenceTimeout())
	p.links[l.index].loss.record(in.Skipped, now)
	if !l.Addressed() {
		return
	}
	c.recordSession(p, in, now)
	moved, challenge := p.locate(in, src, now)
	if moved {
		c.logger.Debug("a device has another address", "device", p.id, "address", src)
	}
	if challenge {
		probe := appendProbe(nil, kindProbe, c.challenge(p.id, in.Session, src), probeLen)
		c.queueControl(p, control{link: l, packet: probe, to: []netip.AddrPort{src}})
	}
	if better := p.better(now); better != nil { // the answer will confirm one of them
		c.queueControl(p, control{link: l, packet: appendWhereIs(nil, p.id), to: better})
	}
}

// dispatch handles an authentic packet. If it drops the packet, it returns the reason.
func (c *Comms) dispatch(l *link, in seal.Received, src netip.AddrPort, now time.Time) drop {
	from, plain := in.From, in.Plain
	if len(plain) == 0 {
		return dropMalformed
	}
	switch plain[0] {
	case kindMessage:
		return c.deliver(l, from, plain[1:], false, now)
	case kindOffer, kindPiece, kindAck, kindDelayedAck:
		return c.receiveFlow(l, from, plain, now)
	case kindFragment:
		return c.assemble(l, from, plain, now)
	case kindMissing:
		message, runs, ok := parseMissing(plain)
		if !ok {
			return dropMalformed
		}
		if out, runs := c.outbox.repeat(from, message, runs); out != nil {
			c.sendControl(from, control{link: l, repeat: out, runs: runs})
		}
	case kindWhereIs:
		id, ok := parseWhereIs(plain)
		if !ok || !l.Addressed() {
			return dropMalformed
		}
		c.answerWhereIs(l, from, src, id, now)
	case kindAddress:
		id, addr, ok := parseAddress(plain)
		if !ok || !l.Addressed() {
			return dropMalformed
		}
		c.receiveAddress(l, src, id, addr, now)
	case kindTold:
		if len(plain) > 1+MaxTold {
			return dropMalformed // other links carry longer packets, but the receiver of the data expects this limit
		}
		if c.cfg.Told != nil {
			c.cfg.Told(from, plain[1:])
		}
	case kindProbe, kindEcho:
		return c.receiveProbe(l, in, src, now)
	default:
		return dropMalformed
	}
	return noDrop
}

// assemble handles a fragment.
func (c *Comms) assemble(l *link, from raft.NodeID, plain []byte, now time.Time) drop {
	f, ok := parseFragment(plain)
	if !ok {
		return dropMalformed
	}
	if f.index == 0 && l == c.addressed {
		c.repeatOffer(from, now)
	}
	f.ordered, f.member = !l.Addressed(), c.trust.IsMember(from)
	whole, reason := c.reassembler.add(from, f, now)
	if whole == nil {
		return reason
	}
	if reason != noDrop {
		c.stats.drop(reason)
	}
	return c.deliver(l, from, whole, true, now)
}

// deliver decodes a message and puts it into the channel of Received. If it drops the message,
// it returns the reason. The message shares no memory with encoded. owned means that the caller
// has no further use for encoded.
func (c *Comms) deliver(l *link, from raft.NodeID, encoded []byte, owned bool, now time.Time) drop {
	if len(encoded) > 0 && encoded[0] == postMarker {
		return c.deliverPost(from, encoded[1:], owned)
	}
	if !c.hasReceiveRoom(len(encoded)) {
		return dropReceiveFull
	}
	m, err := wire.DecodeMessage(encoded)
	if err != nil {
		return dropMalformed
	}
	if m.From != from {
		return dropForged
	}
	if _, isJoin := m.Body.(raft.Join); m.To != c.self && !(isJoin && m.To == "") {
		return dropNotForUs
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[from]; p != nil {
		pl := &p.links[l.index]
		pl.lastMessage, p.active = now, now
		if isAnswer(m) {
			pl.owedSince = time.Time{}
			c.confirmAddress(l, p, now)
		}
	}
	select {
	case c.received <- m:
		c.backlog.add(len(encoded))
		return noDrop
	default: // another link filled the channel meanwhile
		return dropReceiveFull
	}
}
