package agent

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/discovery"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/resolve"
	"github.com/edgeraft/edgeraft/raft"
)

// discoveryTask announces this device by mDNS, and passes the addresses of other devices to comms.
type discoveryTask struct {
	device *device
	status atomic.Pointer[discovery.Status]
}

func (t *discoveryTask) run(ctx context.Context) error {
	d := t.device
	switch {
	case d.comms.udp == nil:
		return nil
	case d.cfg.Discovery == config.DiscoveryOff:
		for changed := d.platform.WatchAddresses(ctx); ; {
			select {
			case <-changed:
				t.moved(ctx)
			case <-ctx.Done():
				return nil
			}
		}
	}
	return discovery.Run(ctx, discovery.Config{
		Self: d.self, Cluster: d.cfg.Cluster, Port: d.comms.udp.Port(), Interfaces: d.cfg.UDP.Interfaces,
		Found: func(p discovery.Peer) {
			d.comms.AddAddresses(p.ID, []netip.AddrPort{p.Addr})
			_ = d.server.Discovered(ctx, p.ID) // it fails only during shutdown
		},
		Namesake: func(ip netip.Addr) { d.twins.suspect(netip.AddrPortFrom(ip, uint16(d.comms.udp.Port()))) },
		Changed:  func() { t.moved(ctx) },
		Missing:  func() bool { return d.missing(ctx) },
		Report:   func(s discovery.Status) { t.status.Store(&s) },
		Logger:   d.log,
	})
}

// moved is called when the addresses of this device have changed.
func (t *discoveryTask) moved(ctx context.Context) {
	d := t.device
	d.comms.Moved()
	d.ip.forget()
	d.addresses.moved.Wake()
	_ = d.server.Discovered(ctx, "") // it fails only during shutdown
}

func (t *discoveryTask) current() discovery.Status {
	if s := t.status.Load(); s != nil {
		return *s
	}
	return discovery.Status{}
}

// text describes the search for other devices. Of the peers without an address, it names the first.
func (t *discoveryTask) text() string {
	for _, peer := range t.device.cfg.Peers {
		if err := resolve.Failure(peer); err != nil {
			return fmt.Sprintf("%s; the peer %s has no address (%v)", t.method(), peer, err)
		}
	}
	return t.method()
}

func (t *discoveryTask) method() string {
	if t.device.comms.udp == nil {
		return "asking through the MQTT broker"
	}
	if t.device.cfg.Discovery == config.DiscoveryOff {
		return fmt.Sprintf("discovery is off; trying %d configured peers", len(t.device.cfg.Peers))
	}
	s := t.current()
	if s.Err != nil {
		return "mDNS fails: " + s.Err.Error()
	}
	return fmt.Sprintf("mDNS on %v hears %d devices", s.Interfaces, s.Peers)
}

// missing reports whether discovery must search: this device has no cluster, or a member is silent
// that it should hear.
func (d *device) missing(ctx context.Context) bool {
	st, err := d.server.Status(ctx)
	if err != nil {
		return false
	}
	if _, member := st.Config.Member(d.self); !member {
		return true
	}
	if st.Role != raft.Leader {
		// A follower hears only the leader.
		return st.Leader == ""
	}
	heard := d.heardLately()
	return slices.ContainsFunc(st.Config.Members, func(m raft.Member) bool { return !heard[m.ID] })
}

// hint is an unproven report that a device is there, or has lost its connection. Reports come from
// the MQTT broker, and from the kernels of other devices.
type hint struct {
	id    raft.NodeID
	found bool
}

// maxHints is how many hints may wait. Further ones are dropped.
const maxHints = 64

// hint returns a function that queues a hint. It never blocks.
func (t *transports) hint(found bool) func(raft.NodeID) {
	return func(id raft.NodeID) {
		select {
		case t.hints <- hint{id, found}:
		default:
		}
	}
}

// passHints passes the hints on to the server, which checks them.
func (d *device) passHints(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case h := <-d.comms.hints:
			// Both calls to the server fail only during shutdown.
			if h.found {
				d.comms.AddAddresses(h.id, nil)
				_ = d.server.Discovered(ctx, h.id)
			} else {
				_ = d.server.LeaderSuspected(ctx, h.id)
			}
		}
	}
}
