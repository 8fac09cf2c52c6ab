package comms

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// search asks all reachable devices for the address of a device. It also sends the question to
// the candidate addresses of that device, because an answer from there confirms the address. The
// caller holds mu.
func (c *Comms) search(l *link, p *peer, now time.Time) {
	if p.lastHeard().IsZero() && !c.trust.IsMember(p.id) {
		// Anyone can announce devices that do not exist. One search sends up to maxBroadcast packets.
		if now.Sub(c.soughtUnknown) < minSearchPause {
			return
		}
		c.soughtUnknown = now
	}
	question := appendWhereIs(nil, p.id)
	if now.Sub(c.soughtEverywhere) >= minSearchPause {
		c.soughtEverywhere = now
		c.queueControl(c.broadcasts, control{link: l, packet: question, to: c.broadcastAddrs(p, now)})
		return
	}
	// After a power cut all devices miss all others, so searches share a broadcast. The devices that
	// answer it from now on get this question, too. Those that have answered need it sent.
	c.queueControl(c.broadcasts, control{link: l, packet: question, to: append([]netip.AddrPort{}, p.candidates...)})
	for _, other := range c.peers {
		if !other.heardAtAddr.Before(c.soughtEverywhere) {
			c.queueControl(other, control{link: l, packet: question, to: []netip.AddrPort{other.addr}})
		}
	}
}

// broadcastAddrs returns up to maxBroadcast addresses in this order: those of the first device, the
// confirmed addresses of all devices, the seeds, and the candidates of silent devices. The caller holds mu.
func (c *Comms) broadcastAddrs(first *peer, now time.Time) (addrs []netip.AddrPort) {
	all := append([]netip.AddrPort{first.addr}, first.candidates...)
	for _, p := range c.peers {
		all = append(all, p.addr)
	}
	all = c.seeds.appendTo(c.ctx, all, now, c.spawn)
	for _, p := range c.peers {
		if now.Sub(p.heardAtAddr) > silentAfter {
			all = append(all, p.candidates...)
		}
	}
	for _, a := range all {
		if a.IsValid() && len(addrs) < maxBroadcast && !slices.Contains(addrs, a) {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// maxRefreshers is the number of devices with recent contact that Refresh asks for the address
// of another device.
const maxRefreshers = 2

// Refresh updates the address of each device from whose address no packet arrived for this
// time. It sends a question to the last address, and asks other devices for the new one. The
// followers of a leader exchange no messages. After Refresh they can reach each other if the
// leader fails. Refresh sends a few packets for each device and never blocks. It returns false
// if addresses are missing and there is no device to ask for them.
func (c *Comms) Refresh(ids []raft.NodeID, silent time.Duration) bool {
	l := c.addressed
	if l == nil {
		return true
	}
	now := time.Now()
	var stale, heard []*peer
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		if id == c.self {
			continue
		}
		switch p := c.lookUp(id, now); {
		case p == nil:
		case now.Sub(p.heardAtAddr) >= silent:
			stale = append(stale, p)
		default:
			heard = append(heard, p)
		}
	}
	rand.Shuffle(len(heard), func(i, j int) { heard[i], heard[j] = heard[j], heard[i] })
	for _, p := range stale {
		question := control{link: l, packet: appendWhereIs(nil, p.id)}
		c.queueControl(p, question)
		for _, other := range heard[:min(len(heard), maxRefreshers)] {
			c.queueControl(other, question)
		}
	}
	return len(stale) == 0 || len(heard) > 0
}

// answerWhereIs sends the address of a device, if there was a recent packet from it. If the
// question is for this device, the answer is empty, because its source is the address.
func (c *Comms) answerWhereIs(l *link, asker raft.NodeID, from netip.AddrPort, wanted raft.NodeID, now time.Time) {
	var addr netip.AddrPort
	if wanted != c.self {
		c.mu.Lock()
		if p := c.peers[wanted]; p != nil && now.Sub(p.links[l.index].heard) < maxAddressAge {
			addr = p.addr
		}
		c.mu.Unlock()
		if !addr.IsValid() || !tellable(addr.Addr(), from.Addr()) {
			return
		}
	}
	c.sendControl(asker, control{link: l, packet: appendAddress(nil, wanted, addr)})
}

// tellable reports whether an address is also valid for the device that asks for it.
func tellable(addr, asker netip.Addr) bool {
	switch {
	case addr.IsLoopback():
		return asker.IsLoopback()
	case addr.Zone() != "":
		return addr.Zone() == asker.Zone() // both addresses belong to the network of one interface
	}
	return true
}

// receiveAddress adds the address in an answer to the candidates of a known device. If this device
// waits for a packet of the other one, a question goes to a new address immediately, because its answer
// confirms the address.
func (c *Comms) receiveAddress(l *link, from netip.AddrPort, id raft.NodeID, addr netip.AddrPort, now time.Time) {
	ip := addr.Addr()
	if ip.Is6() && ip.IsLinkLocalUnicast() {
		ip = ip.WithZone(from.Addr().Zone())
		if ip.Zone() == "" {
			return
		}
	}
	addr = netip.AddrPortFrom(ip, addr.Port())
	if _, usable := usableAddr(addr); !usable || ip.IsLoopback() && !from.Addr().IsLoopback() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[id]
	if p == nil {
		return
	}
	c.addCandidates(p, []netip.AddrPort{addr}, now)
	if addr != p.addr && !p.unansweredSince.IsZero() && now.Sub(p.sent) < p.pace.Stretch(silentAfter) {
		c.queueControl(p, control{link: l, packet: appendWhereIs(nil, id), to: []netip.AddrPort{addr}})
	}
}

// AskTwin asks whether the device at an address has this device's key. An invalid address stands for the links
// without addresses. The answer goes to Config.Twin. AskTwin never blocks.
func (c *Comms) AskTwin(at netip.AddrPort) {
	question := c.trust.Announcement()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.links {
		if l.Addressed() == at.IsValid() {
			c.queueControl(c.broadcasts, control{link: l, sealed: question, to: []netip.AddrPort{at}})
		}
	}
}
