package comms

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sort"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// peer has the state of another device, and the messages that wait for it. Comms.mu guards it.
type peer struct {
	id      raft.NodeID // "" stands for all devices
	address             // on the link with addresses
	flows               // on the same link
	links   []peerLink  // in the order of Config.Links
	active  time.Time   // the last message to or from the device; zero: none
	used    time.Time   // the last call of lookUp for the device

	queue      []outgoing // oldest first
	queueBytes int
	controls   []control
	posts      []post // at most maxPosts
	sending    bool   // a goroutine sends the queued packets
}

// peerLink is the state of one link to one device.
type peerLink struct {
	heard        time.Time // the last authentic packet
	lastMessage  time.Time // the last message from the device
	waitingSince time.Time // the first message after the last received packet; zero: none
	owedSince    time.Time // the first request without its answer; zero: none
	probe        uint64    // the number of the last probe; 0: it was answered
	probeSent    time.Time
	roundTrip    time.Duration // of the last answered probe; 0: unknown
	// confirmed means that a probe was answered since the link was last broken, so the link
	// works in both directions.
	confirmed, broken bool
	loss              lossMeter
	nextProbe         time.Time
	probePause        time.Duration // from one probe of a broken link to the next
}

func newPeer(id raft.NodeID, links int, now time.Time) *peer {
	p := &peer{id: id, flows: newFlows(), links: make([]peerLink, links)}
	for i := range p.links {
		p.links[i].nextProbe = now // measures the round trip
	}
	return p
}

// lastHeard returns the time of the last packet on any link, or zero.
func (p *peer) lastHeard() (last time.Time) {
	for i := range p.links {
		last = later(last, p.links[i].heard)
	}
	return last
}

// lookUp returns the entry of a device, and creates it if necessary. It returns nil if there
// is no room. The caller holds mu.
func (c *Comms) lookUp(id raft.NodeID, now time.Time) *peer {
	p := c.peers[id]
	if p == nil {
		if len(c.peers) >= maxPeers && !c.makeRoom(id) {
			return nil
		}
		p = newPeer(id, len(c.cfg.Links), now)
		p.pace = c.pace()
		c.peers[id] = p
	}
	p.used = now
	return p
}

// makeRoom removes the entry with the lowest rank and the longest time without use, and reports
// whether there was one. Only a member replaces a member. The caller holds mu.
func (c *Comms) makeRoom(id raft.NodeID) bool {
	victim := slices.MinFunc(slices.Collect(maps.Values(c.peers)), func(a, b *peer) int {
		return cmp.Or(cmp.Compare(c.rank(a), c.rank(b)), a.used.Compare(b.used))
	})
	if rank := c.rank(victim); rank == rankSending || rank == rankMember && !c.trust.IsMember(id) {
		return false
	}
	delete(c.peers, victim.id)
	return true
}

// The ranks of entries. Anyone can announce devices that do not exist. And an attacker with the
// invitation can use any number of IDs, but not those of members.
const (
	rankUnheard = iota // no packet from the device
	rankHeard
	rankMember
	rankSending
)

func (c *Comms) rank(p *peer) int {
	switch {
	case p.sending || p.out.busy():
		return rankSending
	case c.trust.IsMember(p.id):
		return rankMember
	case p.lastHeard().IsZero():
		return rankUnheard
	}
	return rankHeard
}

// Peer describes another device.
type Peer struct {
	ID raft.NodeID
	// Addr is the confirmed address on the link with addresses. It is invalid before the first
	// packet of the device.
	Addr  netip.AddrPort
	Links []LinkStatus // in the order of Config.Links
}

// LinkStatus describes one link to a device.
type LinkStatus struct {
	Link      string
	Used      bool // this link alone is in use; if no link is, messages go over all links
	Broken    bool
	Heard     time.Time // the last packet; zero: none
	RoundTrip time.Duration
	// LossPercent is the share of the packets from the device that are lost. It is 0 unless the
	// loss is high and has lasted for a minute.
	LossPercent int
}

// Peers returns the known devices, ordered by ID.
func (c *Comms) Peers() []Peer {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	peers := make([]Peer, 0, len(c.peers))
	for _, p := range c.peers {
		info, best := Peer{ID: p.id, Addr: p.addr}, c.bestLink(p, now)
		for i := range p.links {
			pl := &p.links[i]
			info.Links = append(info.Links, LinkStatus{
				Link: c.links[i].Name(), Used: i == best,
				Broken: pl.broken, Heard: pl.heard, RoundTrip: pl.roundTrip, LossPercent: pl.loss.lasting(now),
			})
		}
		peers = append(peers, info)
	}
	sort.Slice(peers, func(i, j int) bool { return peers[i].ID < peers[j].ID })
	return peers
}
