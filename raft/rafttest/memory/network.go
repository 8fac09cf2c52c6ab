// Package memory has a network and a log in memory, for tests and examples of programs that
// use raft/server with parts of their own.
package memory

import (
	"sync"

	"github.com/edgeraft/edgeraft/raft"
)

// maxWaiting is how many messages wait for a device. Further ones are lost.
const maxWaiting = 1024

// Network connects the devices of one process. Its zero value is ready.
type Network struct {
	mu    sync.Mutex
	ports map[raft.NodeID]*Port
}

// Port is the connection of one device. It implements server.Comms.
type Port struct {
	network  *Network
	id       raft.NodeID
	received chan raft.Message
}

// Connect returns a new connection for a device. It replaces an earlier one.
func (n *Network) Connect(id raft.NodeID) *Port {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ports == nil {
		n.ports = map[raft.NodeID]*Port{}
	}
	p := &Port{network: n, id: id, received: make(chan raft.Message, maxWaiting)}
	n.ports[id] = p
	return p
}

// Send implements server.Comms. A Join without a receiver goes to all other devices: with
// it, a new device asks for its cluster.
func (p *Port) Send(m raft.Message) {
	if _, joins := m.Body.(raft.Join); m.From != p.id || m.Body == nil || (m.To == "" && !joins) {
		return
	}
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	for id, to := range p.network.ports {
		if id == p.id || m.To != "" && m.To != id {
			continue
		}
		select {
		case to.received <- m:
		default:
		}
	}
}

// Received implements server.Comms.
func (p *Port) Received() <-chan raft.Message { return p.received }
