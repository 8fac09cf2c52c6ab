package comms

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// outgoing is a queued message with its links.
type outgoing struct {
	raft.Message
	use linkSet
}

// control is a packet of package comms itself. It is sent before queued messages, over one
// link. Exactly one of packet, sealed and repeat is set.
type control struct {
	link   *link
	packet []byte           // not encrypted yet
	sealed []byte           // already encrypted
	repeat *outbound        // a message with fragments to repeat
	runs   []run            // the fragments to repeat
	to     []netip.AddrPort // addresses to use instead of the address of the device; may be nil
}

// Send sends a message to the device m.To. If m.To is "", the message must be a Join, and goes
// to all devices. Send never blocks and gives no guarantee: messages that cannot be sent are
// dropped and counted. The caller must not change the message afterwards.
func (c *Comms) Send(m raft.Message) {
	now := time.Now()
	if err := c.sendable(m); err != nil {
		c.dropInvalid(err, now)
		return
	}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	p, use := c.broadcasts, c.allLinks()
	if m.To != "" {
		if p = c.lookUp(m.To, now); p == nil {
			c.mu.Unlock()
			c.stats.drop(dropTooManyPeers)
			return
		}
		use = c.route(p, m, now)
	}
	inline := c.enqueue(p, outgoing{m, use})
	c.mu.Unlock()
	if inline {
		c.sendInline(p)
	}
}

// enqueue adds a message to a queue. It reports whether the caller must send the message
// itself. Otherwise a goroutine sends it. The caller holds mu.
func (c *Comms) enqueue(p *peer, m outgoing) (inline bool) {
	p.queue = append(p.queue, m)
	p.queueBytes += messageSize(m.Message)
	for len(p.queue) > 1 && (len(p.queue) > maxQueue || p.queueBytes > maxQueueBytes) {
		c.stats.drop(dropQueueFull)
		p.pop()
	}
	inline = !p.sending && p.queueBytes <= inlineBytes && (p.addr.IsValid() || c.addressed == nil)
	if inline {
		p.sending = true
	} else {
		c.startSending(p)
	}
	return inline
}

// sendInline sends one message in the goroutine of the caller. A new goroutine for every
// heartbeat would wake another thread each time.
func (c *Comms) sendInline(p *peer) {
	c.sendNext(p, &scratch{inline: true})
	c.mu.Lock()
	defer c.mu.Unlock()
	p.sending = false
	if len(p.queue)+len(p.controls)+len(p.posts) > 0 || p.ready {
		c.startSending(p)
	}
}

// sendable returns an error for messages that the caller of Send must not pass.
func (c *Comms) sendable(m raft.Message) error {
	_, isJoin := m.Body.(raft.Join)
	if m.From != c.self || m.To == c.self || m.Body == nil || !m.To.Valid() && !(isJoin && m.To == "") {
		return fmt.Errorf("%s cannot send a message of type %T from %q to %q", c.self, m.Body, string(m.From), string(m.To))
	}
	return nil
}

// dropInvalid counts a message that the caller must not pass. It is a bug of edgeraft, so it
// is logged from time to time.
func (c *Comms) dropInvalid(err error, now time.Time) {
	c.stats.drop(dropUnsendable)
	if c.stats.mayLog(logUnsendable, now) {
		c.logger.Error("a message was dropped; this is an error in edgeraft, please report it", "error", err)
	}
}

// messageSize returns the approximate memory of a message, in bytes.
func messageSize(m raft.Message) int {
	const overhead = 128
	n := overhead + len(m.Notice)
	switch b := m.Body.(type) {
	case raft.AppendRequest:
		for _, e := range b.Entries {
			n += e.Size()
		}
	case raft.Forward:
		for _, p := range b.Proposals {
			n += overhead + len(p.Data)
		}
	case raft.SnapshotRequest:
		n += len(b.Data)
	}
	return n
}

// pop removes the oldest message from the queue.
func (p *peer) pop() outgoing {
	m := p.queue[0]
	p.queue = slices.Delete(p.queue, 0, 1)
	p.queueBytes -= messageSize(m.Message)
	return m
}

// sendControl queues a control packet for a known device.
func (c *Comms) sendControl(to raft.NodeID, packet control) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[to]; p != nil {
		c.queueControl(p, packet)
	}
}

// queueControl is sendControl for a caller that holds mu.
func (c *Comms) queueControl(p *peer, packet control) {
	switch {
	case c.closed:
	case len(p.controls) >= maxControls:
		c.stats.drop(dropControlFull)
	default:
		p.controls = append(p.controls, packet)
		c.startSending(p)
	}
}

// startSending starts a goroutine that sends the queued packets, if there is none. The caller
// holds mu.
func (c *Comms) startSending(p *peer) {
	if !p.sending {
		p.sending = true
		c.spawn(func() { c.drain(p) })
	}
}

// scratch has the buffers for one packet.
type scratch struct {
	piece, packet []byte
	targets       []netip.AddrPort
	inline        bool // the sender must not block
	single        bool // no other link carries the message, so the sender waits for room
}

// drain sends the queued packets of a peer until the queues are empty.
func (c *Comms) drain(p *peer) {
	s := new(scratch)
	for c.ctx.Err() == nil && c.sendNext(p, s) {
	}
}

// sendNext sends the next queued packet or message of a peer. If the queues are empty, it
// resets sending and returns false.
func (c *Comms) sendNext(p *peer, s *scratch) bool {
	now := time.Now()
	c.mu.Lock()
	switch {
	case len(p.controls) > 0:
		packet := p.controls[0]
		p.controls = slices.Delete(p.controls, 0, 1)
		c.mu.Unlock()
		c.sendControlNow(p, s, packet, now)
	case len(p.queue) > 0:
		m := p.pop()
		c.mu.Unlock()
		c.sendMessage(p, s, m, now)
	case len(p.posts) > 0:
		next := p.posts[0]
		p.posts = slices.Delete(p.posts, 0, 1)
		c.mu.Unlock()
		s.single = next.single
		c.sendEncoded(p, s, next.plain, next.use, now)
		report(next.receipt, false)
	case p.in.owesAck(now):
		c.sendOwedAck(p, s, now)
	case p.ready:
		c.sendBurst(p, s, now)
	default:
		p.sending = false
		c.mu.Unlock()
		return false
	}
	return true
}

func (c *Comms) sendControlNow(p *peer, s *scratch, x control, now time.Time) {
	if x.to != nil {
		s.targets = append(s.targets[:0], x.to...)
	} else {
		c.target(p, x.link, s, now)
	}
	// Neither a broker that does not read nor a search may delay the messages over other links.
	s.single = x.link.Addressed() && p != c.broadcasts || len(c.links) == 1
	switch {
	case x.sealed != nil:
		c.writeAll(s, x.link, p.id, x.sealed)
	case x.repeat != nil:
		c.sendFragments(s, x.link, x.repeat, x.runs)
	default:
		c.sendPacket(s, x.link, p.id, x.packet)
	}
}

// target sets the addresses for the next packet to a peer over a link. If a search for the peer is
// due, it starts.
func (c *Comms) target(p *peer, l *link, s *scratch, now time.Time) {
	if !l.Addressed() {
		s.targets = append(s.targets[:0], netip.AddrPort{})
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p == c.broadcasts {
		s.targets = c.broadcastAddrs(p, now)
		return
	}
	var search bool
	if s.targets, search = p.targets(s.targets[:0], now); search {
		c.search(l, p, now)
	}
}

// sendMessage encodes a message and sends it over its links.
func (c *Comms) sendMessage(p *peer, s *scratch, m outgoing, now time.Time) {
	buffer := make([]byte, 0, messageSize(m.Message)) // avoids repeated copies of a large message
	plain, err := wire.AppendMessage(append(buffer, kindMessage), m.Message)
	if err != nil {
		c.dropInvalid(err, now)
		return
	}
	s.single = m.use.single()
	if c.sendInFlow(p, s, m, plain, now) {
		m.use = m.use.without(c.addressed.index)
	}
	if m.use != 0 {
		c.sendEncoded(p, s, plain, m.use, now)
	}
}

// sendEncoded sends a packet of kindMessage over some links, as fragments where it is too long.
func (c *Comms) sendEncoded(p *peer, s *scratch, plain []byte, use linkSet, now time.Time) {
	found := false
	for i, l := range c.links {
		if !use.has(i) {
			continue
		}
		c.target(p, l, s, now)
		switch {
		case len(s.targets) == 0:
		case len(plain) <= l.maxPlain():
			found = true
			c.sendPacket(s, l, p.id, plain)
		case p.id == "":
			c.dropInvalid(fmt.Errorf("a Join of %d bytes is too long", len(plain)), now)
			return
		default:
			found = true
			c.sendLarge(s, l, p.id, plain[1:], now)
		}
	}
	if !found {
		c.stats.drop(dropNoAddress)
	}
}

// sendLarge sends an encoded message as fragments. The outbox may keep it.
func (c *Comms) sendLarge(s *scratch, l *link, to raft.NodeID, encoded []byte, now time.Time) {
	out := &outbound{to: to, data: encoded, size: l.maxPlain() - fragmentHeader}
	c.mu.Lock()
	out.message = c.nextMessage
	c.nextMessage++
	c.mu.Unlock()
	if l.Addressed() { // other links do not lose single packets
		c.outbox.put(out, now)
	}
	c.sendFragments(s, l, out, []run{{0, out.count()}})
}

// sendFragments sends fragments to the first address in s only. The other addresses are
// candidates. If the first one is wrong, the search finds the right one, and the receiver
// requests the missing fragments.
func (c *Comms) sendFragments(s *scratch, l *link, m *outbound, runs []run) {
	s.targets = s.targets[:min(len(s.targets), 1)]
	inBurst := 0
	for _, r := range runs {
		for i := r.first; i < r.first+r.count; i++ {
			if inBurst == burst {
				inBurst = 0
				if !c.pause(burstPause) {
					return
				}
			}
			inBurst++
			s.piece = m.appendFragment(s.piece[:0], i)
			c.sendPacket(s, l, m.to, s.piece)
		}
	}
}

// sendPacket encrypts a packet and sends it to each address in s. A device that gets several
// copies accepts the first.
func (c *Comms) sendPacket(s *scratch, l *link, to raft.NodeID, plain []byte) {
	var err error
	s.packet, err = l.sealer.Seal(s.packet[:0], to, plain)
	if err != nil {
		c.dropInvalid(err, time.Now())
		return
	}
	if len(s.packet) > 0 { // otherwise the packet waits for a session
		c.writeAll(s, l, to, s.packet)
	}
}

// writeAll sends an encrypted packet to each address in s. If the link has no room, the
// goroutine of the peer waits. A sender that must not block leaves the packet to that
// goroutine.
func (c *Comms) writeAll(s *scratch, l *link, to raft.NodeID, packet []byte) {
	for _, target := range s.targets {
		full := c.write(l, packet, to, target)
		if full && s.inline && to != "" {
			c.sendControl(to, control{link: l, sealed: slices.Clone(packet), to: []netip.AddrPort{target}})
			continue
		}
		for wait := 0; full && s.single && !s.inline && wait < maxRoomWaits && c.pause(roomWait); wait++ {
			full = c.write(l, packet, to, target)
		}
		if full {
			c.stats.drop(dropSendFull)
		}
	}
}

// write sends an encrypted packet, and reports whether the link has no room for it.
func (c *Comms) write(l *link, packet []byte, to raft.NodeID, target netip.AddrPort) (full bool) {
	err := l.Send(packet, to, target)
	if err == nil {
		c.stats.sent(1, len(packet))
	}
	return c.isFull(l, err)
}

// isFull reports whether the result of a send means that the link has no room. It counts other errors.
func (c *Comms) isFull(l *link, err error) bool {
	switch {
	case err == nil:
	case errors.Is(err, syscall.EAGAIN):
		return true
	case errors.Is(err, net.ErrClosed):
	default:
		c.stats.drop(dropSendFailed)
		c.logger.Debug("a packet could not be sent", "link", l.Name(), "error", err)
	}
	return false
}
