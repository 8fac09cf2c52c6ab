package supervisor

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/knock"
)

// A peer such as a Zigbee coordinator takes one connection, so a paused service must give up its own before the
// next holder calls. But a reset does not reach a peer behind a dead switch. It would only cost the service the
// connection, and many programs end at that.

const (
	// maxPeers limits the hosts that are freed. The connections to further ones stay until the kill.
	maxPeers = 32
	// discardPort is the door for knocks (RFC 863), which must not disturb the peer's service.
	discardPort = 9
	knockEvery  = time.Second
	// knocksAfterOutage is the number of answers from a peer that was away. By then the lease is usually renewed.
	knocksAfterOutage = 10
)

// Disconnect implements runner.Freezer.
func (r *run) Disconnect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx := r.freezing.pause; ctx != nil {
		go r.disconnect(ctx)
	}
}

func (r *run) disconnect(ctx context.Context) {
	peers, err := silence.Outgoing(r.slice.Processes())
	if err != nil {
		logf("the peers of the paused service may keep their connections: %v", err)
	}
	freed := 0
	for host, sockets := range peers {
		if freed++; freed > maxPeers {
			return
		}
		go func() {
			answers := func() bool { return knock.Answers(ctx, netip.AddrPortFrom(host, discardPort), knockEvery) }
			if !awaitPeer(ctx, answers) {
				return
			}
			logf("the connections of the paused service to %s are reset", host)
			if err := silence.Abort(r.slice.Processes(), func(own netip.AddrPort) bool { return slices.Contains(sockets, own) }); err != nil {
				logf("%v", err)
			}
		}()
	}
}

// awaitPeer reports whether a peer has answered the first knock, or later enough in a row, before ctx ends.
func awaitPeer(ctx context.Context, answers func() bool) bool {
	for missing := 1; ctx.Err() == nil; clock.Sleep(ctx, knockEvery) {
		if missing--; !answers() {
			missing = knocksAfterOutage
		}
		if missing == 0 {
			return ctx.Err() == nil
		}
	}
	return false
}
