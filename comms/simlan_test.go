package comms

import (
	"bytes"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/udpcomms"
)

// simLAN is a network for tests with a simulated clock. It keeps the order of the packets to each device.
type simLAN struct {
	broker  bool // its links have no addresses
	longest int  // the longest packet that arrives; 0: any

	mu    sync.Mutex
	ports []*simPort
	sent  int
	delay time.Duration
	// perPacket is the time for which a packet occupies the medium, which all devices share.
	perPacket time.Duration
	freeAt    time.Time
	lose      func(number int) bool // may be nil
}

// simPort is the Link of a device.
type simPort struct {
	lan    *simLAN
	id     raft.NodeID
	addr   netip.AddrPort
	in     chan simPacket
	closed chan struct{}
}

type simPacket struct {
	data []byte
	from netip.AddrPort
	due  time.Time
}

func simAddr(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}), 7521)
}

func (n *simLAN) plug(id raft.NodeID) *simPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := &simPort{lan: n, id: id, in: make(chan simPacket, 4096), closed: make(chan struct{})}
	if !n.broker {
		p.addr = simAddr(len(n.ports))
	}
	n.ports = append(n.ports, p)
	return p
}

// begin counts the packets from 1 again, and loses those that lose chooses.
func (n *simLAN) begin(lose func(number int) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent = 0
	n.lose = lose
}

func (n *simLAN) slowDown(perPacket time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.perPacket = perPacket
}

func (n *simLAN) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent
}

func (p *simPort) Name() string    { return "simulated" }
func (p *simPort) MaxPacket() int  { return udpcomms.MaxDatagram }
func (p *simPort) Addressed() bool { return !p.lan.broker }

func (p *simPort) Close() error {
	close(p.closed)
	return nil
}

func (p *simPort) Send(packet []byte, to raft.NodeID, at netip.AddrPort) error {
	n := p.lan
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent++
	n.freeAt = later(n.freeAt, time.Now()).Add(n.perPacket)
	if n.lose != nil && n.lose(n.sent) {
		return nil
	}
	if n.longest > 0 && len(packet) > n.longest {
		return nil
	}
	for _, other := range n.ports {
		if other.isAt(to, at) && len(other.in) < cap(other.in) {
			other.in <- simPacket{bytes.Clone(packet), p.addr, n.freeAt.Add(n.delay)}
		}
	}
	return nil
}

func (p *simPort) isAt(id raft.NodeID, at netip.AddrPort) bool {
	if p.Addressed() {
		return p.addr == at
	}
	return id == "" || id == p.id
}

func (p *simPort) Receive(take func([]byte, netip.AddrPort) bool, _ func(raft.NodeID, netip.AddrPort)) error {
	for {
		select {
		case packet := <-p.in:
			time.Sleep(time.Until(packet.due))
			take(packet.data, packet.from)
		case <-p.closed:
			return net.ErrClosed
		}
	}
}
