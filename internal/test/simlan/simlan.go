// Package simlan is a network for tests with a simulated clock. Its ports are links for package comms.
package simlan

import (
	"bytes"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/udpcomms"
)

// maxWaiting is the number of packets that may be on their way to a port. Further ones are lost.
const maxWaiting = 4096

// LAN keeps the order of the packets to each device, unless Fate delays some. The fields are set before the first Plug.
type LAN struct {
	Broker  bool // the links have no addresses
	Longest int  // the longest packet that arrives; 0: any
	Delay   time.Duration
	// Fate, if not nil, returns the additional delay of each copy of a packet between two places. A lost packet has none.
	Fate func(from, to int) []time.Duration

	mu    sync.Mutex
	ports []*Port // by place; nil for an empty one
	sent  int
	// perPacket is the time for which a packet occupies the medium, which all devices share.
	perPacket time.Duration
	freeAt    time.Time
	lose      func(number int) bool // may be nil
}

// Port is the comms.Link of a device.
type Port struct {
	lan    *LAN
	place  int
	id     raft.NodeID
	addr   netip.AddrPort
	in     chan packet
	gone   chan raft.NodeID
	closed chan struct{}
	close  sync.Once
}

type packet struct {
	data []byte
	from netip.AddrPort
	due  time.Time
}

// Addr returns the address of a place.
func Addr(place int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(place + 1)}), 7521)
}

// Plug connects a device. It replaces an earlier port at that place.
func (n *LAN) Plug(place int, id raft.NodeID) *Port {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := &Port{
		lan: n, place: place, id: id,
		in: make(chan packet, maxWaiting), gone: make(chan raft.NodeID, raft.MaxMembers), closed: make(chan struct{}),
	}
	if !n.Broker {
		p.addr = Addr(place)
	}
	for len(n.ports) <= place {
		n.ports = append(n.ports, nil)
	}
	n.ports[place] = p
	return p
}

// Begin counts the packets from 1 again, and loses those that lose chooses.
func (n *LAN) Begin(lose func(number int) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent = 0
	n.lose = lose
}

// SlowDown lets each packet occupy the medium for a time.
func (n *LAN) SlowDown(perPacket time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.perPacket = perPacket
}

// Count returns the number of packets since Begin.
func (n *LAN) Count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent
}

// Name implements comms.Link.
func (p *Port) Name() string {
	if p.lan.Broker {
		return "mqtt"
	}
	return "udp"
}

// MaxPacket implements comms.Link.
func (p *Port) MaxPacket() int { return udpcomms.MaxDatagram }

// Addressed implements comms.Link.
func (p *Port) Addressed() bool { return !p.lan.Broker }

// Close implements comms.Link.
func (p *Port) Close() error {
	p.close.Do(func() { close(p.closed) })
	return nil
}

// Send implements comms.Link.
func (p *Port) Send(data []byte, to raft.NodeID, at netip.AddrPort) error {
	select {
	case <-p.closed:
		return net.ErrClosed
	default:
	}
	n := p.lan
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent++
	n.freeAt = time.Now().Add(max(time.Until(n.freeAt), 0) + n.perPacket)
	if n.lose != nil && n.lose(n.sent) {
		return nil
	}
	if n.Longest > 0 && len(data) > n.Longest {
		return nil
	}
	for _, other := range n.ports {
		if other != nil && other.isAt(to, at) {
			n.carry(p, other, data)
		}
	}
	return nil
}

func (n *LAN) carry(from, to *Port, data []byte) {
	delays := []time.Duration{0}
	if n.Fate != nil {
		delays = n.Fate(from.place, to.place)
	}
	for _, delay := range delays {
		copied := packet{bytes.Clone(data), from.addr, n.freeAt.Add(n.Delay)}
		if delay == 0 {
			to.queue(copied)
		} else {
			time.AfterFunc(delay, func() { to.queue(copied) })
		}
	}
}

func (p *Port) queue(x packet) {
	select {
	case p.in <- x:
	default:
	}
}

func (p *Port) isAt(id raft.NodeID, at netip.AddrPort) bool {
	if p.Addressed() {
		return p.addr == at
	}
	return id == "" || id == p.id
}

// ReportGone tells the device at this port that another one has lost its connection, as a broker does.
func (p *Port) ReportGone(id raft.NodeID) {
	select {
	case p.gone <- id:
	default: // the report is only a hint
	}
}

// Receive implements comms.Link.
func (p *Port) Receive(take func([]byte, netip.AddrPort) bool, lost func(raft.NodeID, netip.AddrPort)) error {
	for {
		select {
		case x := <-p.in:
			time.Sleep(time.Until(x.due))
			take(x.data, x.from)
		case id := <-p.gone:
			lost(id, netip.AddrPort{})
		case <-p.closed:
			return net.ErrClosed
		}
	}
}
