package comms

import (
	"net/netip"
	"time"
)

// confirmPause is the least time between two confirmations of one address. Linux waits 5 s for a confirmation.
const confirmPause = time.Second

// confirmer is a Link that gains from knowing which addresses work. The Link of package udpcomms is an example.
type confirmer interface {
	// Confirm reports that packets to an address have just arrived there. It never blocks.
	Confirm(at netip.AddrPort)
}

// confirmAddress tells the link that packets reach a device. Only an ack or an answer proves that: any other packet
// from the device shows only the opposite direction. The caller holds mu.
func (c *Comms) confirmAddress(over *link, p *peer, now time.Time) {
	if l, ok := over.Link.(confirmer); ok && now.Sub(p.confirmedAt) >= confirmPause {
		p.confirmedAt = now
		l.Confirm(p.addr)
	}
}
