package comms

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// maxPaths is the number of sessions of one device with a confirmed address. It equals the
	// number of sessions that a seal.Sealer stores for one device.
	maxPaths = 10
	// challengePause is the least time between two challenges to one address.
	challengePause = 50 * time.Millisecond
)

// path is the confirmed address of a session. A device and a copy of it have different
// sessions, so each of them gets its answers at its own address.
type path struct {
	session uint32
	addr    netip.AddrPort
}

// confirm records src as the address of a session.
func (p *address) confirm(session uint32, src netip.AddrPort) {
	p.paths = slices.DeleteFunc(p.paths, func(old path) bool { return old.session == session })
	if len(p.paths) == maxPaths {
		p.paths = slices.Delete(p.paths, 0, 1)
	}
	p.paths = append(p.paths, path{session, src})
}

// locate handles the source of an authentic packet. The first packet of a session confirms its
// source, and so does the first packet of a device. A later packet from another address may be
// a copy that a stranger sent. Then the address of the device stays, and locate reports that a
// challenge is due.
func (p *address) locate(in seal.Received, src netip.AddrPort, now time.Time) (moved, challenge bool) {
	if in.Met || !p.addr.IsValid() {
		p.confirm(in.Session, src)
	}
	if slices.Contains(p.paths, path{in.Session, src}) {
		return p.moveTo(src, now), false
	}
	if p.unconfirmed == src && now.Sub(p.challenged) < challengePause {
		return false, false
	}
	p.unconfirmed, p.challenged = src, now
	return false, true
}

// challenge returns the number of the probe that confirms an address of a session. Only an
// echo with this number from that address confirms it (RFC 9000, section 8.2). The number is
// computed and not stored, so forged packets cannot replace it.
func (c *Comms) challenge(id raft.NodeID, session uint32, at netip.AddrPort) uint64 {
	h := hmac.New(sha256.New, c.secret[:])
	h.Write(binary.BigEndian.AppendUint32([]byte(id), session))
	h.Write([]byte(at.String()))
	return binary.BigEndian.Uint64(h.Sum(nil))
}
