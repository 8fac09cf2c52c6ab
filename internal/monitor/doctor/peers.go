package doctor

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/resolve"
)

const checkPeers = "peers"

// peer is an element of the setting peers, after its lookup.
type peer struct {
	text, port string
	addrs      []netip.Addr
	err        error
}

// peers tries the configured peers of a device that is no member. Only the agent can get an answer from them,
// because that takes the invitation.
func peers(ctx context.Context, s Subject) []Finding {
	if len(s.Peers) == 0 || s.state() == "member" {
		return nil
	}
	if s.awaitsRestart() {
		return []Finding{found(groupNetwork, checkPeers, Note, "they were not tried, because the agent may not know them before its restart")}
	}
	all := make([]peer, len(s.Peers))
	var lookups sync.WaitGroup
	for i, text := range s.Peers {
		lookups.Go(func() { all[i] = lookUpPeer(ctx, text) })
	}
	probes := probeFromOutside(ctx, s)
	lookups.Wait()
	var out []Finding
	for _, p := range all {
		out = append(out, judgePeer(p, probes))
	}
	return out
}

// state returns the state of the device, or "" if no agent answers.
func (s Subject) state() string {
	if s.Status == nil {
		return ""
	}
	return s.Status.Node.State
}

func lookUpPeer(ctx context.Context, text string) peer {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return peer{text: text, err: err}
	}
	addrs, err := resolve.Host(ctx, host)
	return peer{text: text, port: port, addrs: addrs, err: err}
}

// probeFromOutside returns nil unless the agent searches for its cluster.
func probeFromOutside(ctx context.Context, s Subject) *api.Probes {
	if s.Probe == nil || s.state() != "waiting_for_cluster" {
		return nil
	}
	probes, err := s.Probe(ctx)
	if err != nil {
		return nil // reach reports it
	}
	return &probes
}

func (p peer) answered(probe api.Probe) bool {
	at, err := netip.ParseAddrPort(probe.Address)
	if err != nil || probe.RoundTripUS == 0 {
		return false
	}
	return slices.Contains(p.addrs, at.Addr()) && strconv.Itoa(int(at.Port())) == p.port
}

func judgePeer(p peer, probes *api.Probes) Finding {
	switch {
	case p.err != nil:
		return found(groupNetwork, checkPeers, Warning, "%s has no address: %v", p.text, p.err).
			do("correct the name in the setting peers, or give an IP address")
	case probes == nil:
		return found(groupNetwork, checkPeers, Note, "%s is at %v; it was not tried, because no agent searches for a cluster here", p.text, p.addrs[0])
	case slices.ContainsFunc(probes.Members, p.answered):
		return found(groupNetwork, checkPeers, OK, "%s answers", p.text)
	case slices.ContainsFunc(probes.Members, func(x api.Probe) bool { return x.RoundTripUS > 0 }):
		return found(groupNetwork, checkPeers, Note, "no answer comes from %s, but from another address", p.text)
	}
	return found(groupNetwork, checkPeers, Warning, "%s does not answer", p.text).
		do("is it on, with the same invitation and cluster name? A firewall may drop UDP port %s: %s", p.port, allowUDP(p.port))
}
