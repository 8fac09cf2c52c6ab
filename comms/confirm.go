package comms

import (
	"net/netip"
	"time"
)

// confirmPause is the least time between two confirmations of one address. Linux waits 5 s for one.
const confirmPause = time.Second

// confirmer is a Link that gains from knowing which addresses work, such as that of package udpcomms.
type confirmer interface {
	// Confirm reports that packets to an address have just arrived there. It never blocks.
	Confirm(at netip.AddrPort)
}

// confirmAddress passes on what an ack or an answer proves. Other packets from the device would not show
// that it still gets those of this one. The caller holds mu.
func (c *Comms) confirmAddress(over *link, p *peer, now time.Time) {
	if l, ok := over.Link.(confirmer); ok && now.Sub(p.confirmedAt) >= confirmPause {
		p.confirmedAt = now
		l.Confirm(p.addr)
	}
}
