package comms

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// maxPings is the number of concurrent calls of Ping. Further calls fail.
	maxPings = 4 * maxPeers
	// pingPause is the time without an echo after which Ping repeats its probe.
	pingPause = 500 * time.Millisecond
	// PingBatch sends batchProbes probes at once, and wants batchEchoes echoes. Of a damaged batch, one may pass.
	batchProbes = 4
	batchEchoes = 2
)

var (
	errPingsFull   = errors.New("too many pings are under way")
	errNoSession   = errors.New("the device has not answered yet")
	errNoAddresses = errors.New("no link with addresses is in use (transports)")
)

// receiveProbe answers a probe, or handles an echo.
func (c *Comms) receiveProbe(l *link, in seal.Received, src netip.AddrPort, now time.Time) drop {
	from, plain := in.From, in.Plain
	n, ok := parseProbe(plain)
	if !ok {
		return dropMalformed
	}
	if plain[0] == kindProbe {
		echo := control{link: l, packet: appendProbe(nil, kindEcho, n, len(plain))}
		if l.Addressed() {
			// If both devices moved, neither has a confirmed address yet.
			echo.to = []netip.AddrPort{src}
		}
		c.sendControl(from, echo)
		return noDrop
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if echoed := c.pings[n]; echoed != nil {
		select {
		case echoed <- struct{}{}:
		default: // Ping has an earlier echo
		}
		return noDrop
	}
	p := c.peers[from]
	if p != nil && l.Addressed() && n == c.challenge(from, in.Session, src) {
		p.confirm(in.Session, src)
		if p.moveTo(src, now) {
			c.logger.Debug("a device has another address", "device", from, "address", src)
		}
		return noDrop
	}
	if p == nil || n == 0 || n != p.links[l.index].probe {
		return dropLateEcho
	}
	if pl := &p.links[l.index]; l == c.addressed && pl.confirmed { // otherwise the probe may have waited for a session
		p.out.roundTrip.record(now.Sub(pl.probeSent), now)
	}
	p.links[l.index].recordEcho(now)
	return noDrop
}

// Ping sends a probe over the link with addresses, and waits for the echo, which has the same
// length. With full, the probe has the length of the longest packets. Ping repeats the probe
// until an echo arrives or ctx ends. It returns the time since the last probe.
func (c *Comms) Ping(ctx context.Context, id raft.NodeID, full bool) (time.Duration, error) {
	l := c.addressed
	if l == nil {
		return 0, errNoAddresses
	}
	size := probeLen
	if full {
		size = l.maxPlain()
	}
	return c.ping(ctx, l, id, size)
}

// PingOver is Ping for a short probe over the link with this name.
func (c *Comms) PingOver(ctx context.Context, id raft.NodeID, name string) error {
	i := slices.IndexFunc(c.links, func(l *link) bool { return l.Name() == name })
	if i < 0 {
		return fmt.Errorf("there is no link %q", name)
	}
	_, err := c.ping(ctx, c.links[i], id, probeLen)
	return err
}

func (c *Comms) ping(ctx context.Context, l *link, id raft.NodeID, size int) (time.Duration, error) {
	if !id.Valid() || id == c.self {
		return 0, fmt.Errorf("there is no other device %q to ping", string(id))
	}
	echoed := make(chan struct{}, 1)
	n := rand.Uint64() | 1
	if err := c.addPing(id, n, echoed); err != nil {
		return 0, err
	}
	defer c.removePing(n)
	for {
		sent := time.Now()
		c.sendControl(id, control{link: l, packet: appendProbe(nil, kindProbe, n, size)})
		select {
		case <-echoed:
			return max(time.Since(sent), time.Microsecond), nil
		case <-time.After(pingPause):
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-c.ctx.Done():
			return 0, raft.ErrStopped
		}
	}
}

// PingBatch is Ping for full probes that leave as one batch, also while the flow to the device avoids batches.
// Call it after a successful Ping.
func (c *Comms) PingBatch(ctx context.Context, id raft.NodeID) error {
	if c.addressed == nil {
		return errNoAddresses
	}
	for {
		if passed, err := c.tryBatch(ctx, id); passed || err != nil {
			return err
		}
	}
}

// tryBatch sends one batch of probes, and reports whether enough echoes arrive within pingPause.
func (c *Comms) tryBatch(ctx context.Context, id raft.NodeID) (bool, error) {
	echoed := make(chan struct{}, batchProbes)
	n := rand.Uint64() | 1
	if err := c.addPing(id, n, echoed); err != nil {
		return false, err
	}
	defer c.removePing(n)
	b, err := c.sealProbes(id, n)
	if err != nil {
		return false, err
	}
	c.writeBatch(b, id) // a full link counts as a loss
	timeout := time.After(pingPause)
	for range batchEchoes {
		select {
		case <-echoed:
		case <-timeout:
			return false, nil
		case <-ctx.Done():
			return false, ctx.Err()
		case <-c.ctx.Done():
			return false, raft.ErrStopped
		}
	}
	return true, nil
}

// sealProbes returns a batch of full probes with the number n.
func (c *Comms) sealProbes(id raft.NodeID, n uint64) (*batch, error) {
	l := c.addressed
	b := &batch{size: l.MaxPacket(), plain: appendProbe(nil, kindProbe, n, l.maxPlain())}
	c.mu.Lock()
	if p := c.peers[id]; p != nil {
		b.to = p.addr
	}
	c.mu.Unlock()
	if !b.to.IsValid() {
		return nil, errNoSession
	}
	for range batchProbes {
		var err error
		if b.sealed, err = l.sealer.Seal(b.sealed, id, b.plain); err != nil {
			return nil, fmt.Errorf("encrypt a probe: %w", err)
		}
	}
	if len(b.sealed) != batchProbes*b.size {
		return nil, errNoSession
	}
	return b, nil
}

func (c *Comms) removePing(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pings, n)
}

// addPing registers the channel for an echo.
func (c *Comms) addPing(id raft.NodeID, n uint64, echoed chan<- struct{}) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pings) >= maxPings || c.lookUp(id, time.Now()) == nil {
		return errPingsFull
	}
	c.pings[n] = echoed
	return nil
}
