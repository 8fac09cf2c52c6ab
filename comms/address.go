package comms

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

// address has the addresses of a device on a link with addresses. Comms.mu guards it.
type address struct {
	addr       netip.AddrPort   // the confirmed address of the session with the newest packet; invalid before the first packet
	paths      []path           // the confirmed addresses of the last sessions, oldest first, at most maxPaths
	candidates []netip.AddrPort // other possible addresses, newest first, at most maxCandidates

	unconfirmed netip.AddrPort // the last source of an authentic packet without confirmation
	challenged  time.Time      // the last challenge to it

	heardAtAddr     time.Time // the last authentic packet from addr
	nextBetter      time.Time // while addr is link-local: when better addresses may be tried next
	sent            time.Time // the last packet to the device
	refusedAt       time.Time // the last report that its kernel refuses packets
	unansweredSince time.Time // the first packet without an answer; zero: the device answered

	nextSearch  time.Time // when the next search may start
	searchPause time.Duration

	pace pace.Pace
}

// usableAddr unmaps an address, and reports whether packets can be sent to it.
func usableAddr(a netip.AddrPort) (netip.AddrPort, bool) {
	a = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
	ip := a.Addr()
	return a, a.Port() != 0 && (ip.IsGlobalUnicast() || ip.IsLinkLocalUnicast() || ip.IsLoopback())
}

// addCandidate adds a possible address and reports whether it is new.
func (p *address) addCandidate(a netip.AddrPort) bool {
	a, ok := usableAddr(a)
	if !ok || a == p.addr || slices.Contains(p.candidates, a) {
		return false
	}
	p.candidates = slices.Insert(p.candidates, 0, a)
	p.candidates = p.candidates[:min(len(p.candidates), maxCandidates)]
	return true
}

// moveTo records that the device is at src, and reports whether its address changed. A
// link-local address does not replace a better address at which the device answered lately.
func (p *address) moveTo(src netip.AddrPort, now time.Time) (moved bool) {
	old := p.addr
	worse := src.Addr().IsLinkLocalUnicast() && old.IsValid() && !old.Addr().IsLinkLocalUnicast()
	if old != src && !(worse && now.Sub(p.heardAtAddr) <= p.pace.Stretch(silentAfter)) {
		moved = true
		p.addr = src
		p.candidates = slices.DeleteFunc(p.candidates, func(a netip.AddrPort) bool { return a == src })
		if old.IsValid() {
			p.addCandidate(old)
		}
	}
	if p.addr == src {
		p.heardAtAddr = now
	}
	p.unansweredSince = time.Time{}
	p.nextSearch, p.searchPause = time.Time{}, 0
	return moved
}

// better returns the addresses to try while only a link-local address of the device works. A
// link-local address is valid on one network only.
func (p *address) better(now time.Time) []netip.AddrPort {
	if !p.addr.Addr().IsLinkLocalUnicast() || now.Before(p.nextBetter) {
		return nil
	}
	var better []netip.AddrPort
	for _, a := range p.candidates {
		if !a.Addr().IsLinkLocalUnicast() {
			better = append(better, a)
		}
	}
	if better != nil {
		p.nextBetter = now.Add(p.pace.Stretch(maxSearchPause))
	}
	return better
}

// targets appends the addresses for one packet to dst, and reports whether a search for the
// device is due. It records that a packet is sent now.
//
// Before the first packet from the device, packets go to all candidates. If the device no
// longer answers at its address, packets go to the candidates only as often as a search is
// due.
func (p *address) targets(dst []netip.AddrPort, now time.Time) (_ []netip.AddrPort, search bool) {
	if p.unansweredSince.IsZero() || now.Sub(p.sent) > p.pace.Stretch(silentAfter) {
		p.unansweredSince = now // a late answer before a pause does not count
	}
	p.sent = now
	known := p.addr.IsValid()
	if known {
		dst = append(dst, p.addr)
		if now.Sub(p.unansweredSince) <= p.pace.Stretch(silentAfter) {
			return dst, false
		}
	}
	search = !now.Before(p.nextSearch)
	if search {
		p.searchPause = nextPause(p.searchPause)
		p.nextSearch = now.Add(jitter(p.searchPause))
	}
	if !known || search {
		dst = append(dst, p.candidates...)
	}
	return dst, search
}

// nextPause returns the pause to the next search, which doubles from minSearchPause to
// maxSearchPause.
func nextPause(d time.Duration) time.Duration {
	return min(max(2*d, minSearchPause), maxSearchPause)
}

// jitter changes a pause at random by up to a quarter, so that devices that started together
// do not send together.
func jitter(d time.Duration) time.Duration {
	return d - d/4 + rand.N(d/2+1)
}

// AddAddresses adds possible addresses of a device. At most 8 are stored, and only authentic
// packets of the device confirm one. AddAddresses never blocks.
func (c *Comms) AddAddresses(id raft.NodeID, addrs []netip.AddrPort) {
	if !id.Valid() || id == c.self {
		return
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.lookUp(id, now)
	if p == nil {
		c.stats.drop(dropTooManyPeers)
		return
	}
	c.addCandidates(p, addrs, now)
}

// addCandidates adds possible addresses of a device. If one is new, a search for the device starts
// soon. The caller holds mu.
func (c *Comms) addCandidates(p *peer, addrs []netip.AddrPort, now time.Time) {
	fresh := false
	for _, a := range addrs[:min(len(addrs), maxCandidates)] {
		fresh = p.addCandidate(a) || fresh
	}
	if soon := now.Add(jitter(minSearchPause)); fresh && p.nextSearch.After(soon) {
		p.nextSearch, p.searchPause = soon, minSearchPause
	}
}

// Moved starts a search for all devices that do not answer. Call it when the addresses or the
// networks of this device have changed.
func (c *Comms) Moved() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		p.nextSearch, p.searchPause = time.Time{}, 0
	}
	c.seeds.again()
}
