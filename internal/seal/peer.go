package seal

import (
	"maps"
	"slices"
	"time"

	"github.com/flynn/noise"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// The initiator of a session replaces it at the age renewAfter. If it fails to, the
	// responder replaces the session at the age renewLate.
	renewAfter = time.Hour
	renewLate  = renewAfter + 10*time.Minute
	// maxAge is the age at which the keys of a session are forgotten.
	maxAge = 2 * time.Hour
	// A handshake without an answer is repeated while there are packets to send. The first
	// pause is minHelloPause. It doubles up to maxHelloPause.
	minHelloPause = 200 * time.Millisecond
	maxHelloPause = time.Second
	// maxHandshakes is the number of unanswered hellos whose answers still count. With only
	// one, no session would begin on a link with a round trip of more than maxHelloPause.
	// Hellos in reply to introductions are counted separately, because a stranger can cause them.
	maxHandshakes = 4
	// lostSessionPause is the least time between the last handshake and a new one for a device
	// that lost its session. outdatedPause is the least time between two answers to devices
	// that run on an old copy. Forged and recorded packets can ask for both.
	lostSessionPause = time.Second
	outdatedPause    = 50 * time.Millisecond
	// maxSessions is the number of sessions with one device: an old session, its successors
	// from the hellos of both sides, and those of a copy of the device. Beyond it, the session without packets for the
	// longest time is removed.
	maxSessions = 2*maxHandshakes + 2
	// maxRuns is the number of runs that are stored for one boot of a device.
	maxRuns = 4
	// maxPeers is the number of devices in the table of a Sealer. See evictPeer.
	maxPeers = 4 * raft.MaxMembers
	// A packet waits at most pendingTimeout for a session. At most maxPending packets wait for
	// one device, and at most maxPendingBytes for all devices. Beyond the first limit the
	// oldest packet is dropped, beyond the second the new one. The limits have room for the
	// longest Raft message over MQTT, which has 21 fragments of 64 KiB. Lost fragments are
	// requested over UDP only.
	pendingTimeout  = 3 * time.Second
	maxPending      = 32
	maxPendingBytes = 2 << 20
	// silentAfter is the time without a packet after which an introduction may replace a session.
	silentAfter = 3 * time.Second
)

// peer is another device. Sealer.mu guards it.
type peer struct {
	id       deviceID
	name     raft.NodeID // id as text, which every received packet needs
	used     time.Time
	sessions []*session
	pending  []pendingPacket // wait for a session; at most maxPending

	handshakes  []handshake   // in progress, the oldest first; see maxHandshakes
	lastAttempt time.Time     // the last hello or introduction
	retryPause  time.Duration // from lastAttempt to the next one
	// nextReply is the time from which an introduction may start another handshake.
	nextReply time.Time

	boot uint64 // the newest known boot number
	runs []run  // of that boot, at most maxRuns
}

// handshake is a handshake that this device has started.
type handshake struct {
	*noise.HandshakeState
	index uint32 // of the session that it makes
	reply bool   // an introduction caused it
	hello []byte
	began time.Time
}

// repeatableHello returns the newest hello while it may be sent again, or nil. A repeat costs neither side a
// computation on the curve, and outdates no answer, so a device that is behind with its packets catches up.
// The other device repeats its answer only while it has that session, so new hellos follow, after growing pauses.
func (p *peer) repeatableHello(reply bool, now time.Time) []byte {
	if len(p.handshakes) == 0 {
		return nil
	}
	last := p.handshakes[len(p.handshakes)-1]
	if last.reply && !reply { // a stranger may have got it, and used it up
		return nil
	}
	if now.Sub(last.began) >= time.Duration(min(len(p.handshakes), maxHandshakes))*maxHelloPause {
		return nil
	}
	return slices.Clone(last.hello)
}

// repeatedAnswer returns the answer to a known hello, as long as the other device has not used its session.
func (p *peer) repeatedAnswer(h hello, now time.Time) [][]byte {
	i := slices.IndexFunc(p.sessions, func(x *session) bool { return x.remote == h.Index && x.heard.IsZero() })
	if i < 0 || now.Sub(p.sessions[i].began) < minHelloPause/2 { // one hello goes to several addresses
		return nil
	}
	return [][]byte{slices.Clone(p.sessions[i].answer)}
}

// addHandshake stores a handshake. Beyond maxHandshakes it drops the oldest one with the same cause.
func (p *peer) addHandshake(h handshake) {
	var alike []int
	for i, old := range p.handshakes {
		if old.reply == h.reply {
			alike = append(alike, i)
		}
	}
	if len(alike) == maxHandshakes {
		p.handshakes = slices.Delete(p.handshakes, alike[0], alike[0]+1)
	}
	p.handshakes = append(p.handshakes, h)
}

// run is one run of a device, with the number of its newest hello.
type run struct {
	id     uint64
	number uint32
}

// pendingPacket is a packet that waits for a session.
type pendingPacket struct {
	plain []byte
	at    time.Time
}

// session has the keys for the packets between two devices. Sealer.mu guards its variables.
// The ciphers are safe for concurrent use.
type session struct {
	peer          *peer
	local, remote uint32 // the indexes of the session on this device and on the other one
	send, receive noise.Cipher
	began         time.Time
	renewAt       time.Time // when this device replaces the session
	boot          uint64    // of the other device
	answer        []byte    // to the hello; nil if this device sent the hello

	counter uint64 // of the last sent packet
	window  window
	heard   time.Time // the last authentic packet; zero: the other device has not used the keys yet
}

// currentSession returns the session for the next packet, or nil. It is the session with the
// newest received packet. If a copy of the device runs too, the answers go to the one that
// sent the newest packet.
func (p *peer) currentSession(now time.Time) *session {
	var best *session
	for _, x := range p.sessions {
		if !x.heard.IsZero() && now.Sub(x.began) < maxAge && !p.replaced(x, now) && (best == nil || x.heard.After(best.heard)) {
			best = x
		}
	}
	return best
}

// replaced reports whether a session that was due for renewal has a living successor. Otherwise
// each late packet would select the old session again, and start another handshake.
func (p *peer) replaced(old *session, now time.Time) bool {
	return !now.Before(old.renewAt) && slices.ContainsFunc(p.sessions, func(x *session) bool {
		return now.Before(x.renewAt) && x.heard.After(old.heard.Add(-silentAfter))
	})
}

// lastUse counts the begin of a session as a use, because its first packet may be under way.
func (x *session) lastUse() time.Time {
	if x.heard.IsZero() {
		return x.began
	}
	return x.heard
}

// mayRetry reports whether it is time for another hello or introduction. If so, it counts this
// packet as sent.
func (p *peer) mayRetry(now time.Time) bool {
	if now.Sub(p.lastAttempt) < p.retryPause {
		return false
	}
	p.lastAttempt, p.retryPause = now, min(max(2*p.retryPause, minHelloPause), maxHelloPause)
	return true
}

// isNew reports whether a hello was not accepted before, and stores its number. A hello of an
// older boot is never new.
func (p *peer) isNew(h hello) bool {
	if h.Boot > p.boot {
		p.boot, p.runs = h.Boot, nil
	}
	i := slices.IndexFunc(p.runs, func(r run) bool { return r.id == h.Run })
	if i >= 0 {
		fresh := h.Number > p.runs[i].number
		p.runs[i].number = max(p.runs[i].number, h.Number)
		return fresh
	}
	if len(p.runs) == maxRuns {
		p.runs = slices.Delete(p.runs, 0, 1)
	}
	p.runs = append(p.runs, run{h.Run, h.Number})
	return true
}

// peerOf returns the entry of a device, and creates it if necessary. The caller holds mu.
func (s *Sealer) peerOf(id deviceID, now time.Time) *peer {
	p := s.peers[id]
	if p == nil {
		if len(s.peers) >= maxPeers {
			s.evictPeer()
		}
		p = &peer{id: id, name: raft.NodeIDFrom(id)}
		s.peers[id] = p
	}
	p.used = now
	return p
}

// evictPeer removes the device without use for the longest time. It removes a member only if
// there are no other devices, because an attacker with the invitation can use any number of
// IDs.
func (s *Sealer) evictPeer() {
	victim := slices.MinFunc(slices.Collect(maps.Values(s.peers)), func(a, b *peer) int {
		switch member := s.trust.isMember(a.id); {
		case member == s.trust.isMember(b.id):
			return a.used.Compare(b.used)
		case member:
			return 1
		}
		return -1
	})
	for _, x := range victim.sessions {
		delete(s.sessions, x.local)
	}
	s.dropPending(victim, len(victim.pending))
	delete(s.peers, victim.id)
}

// addPending stores a packet until there is a session. The caller holds mu.
func (s *Sealer) addPending(p *peer, plain []byte, now time.Time) {
	old := 0
	for old < len(p.pending) && (now.Sub(p.pending[old].at) >= pendingTimeout || len(p.pending)-old >= maxPending) {
		old++
	}
	s.dropPending(p, old)
	if s.pendingBytes+len(plain) <= maxPendingBytes {
		p.pending = append(p.pending, pendingPacket{slices.Clone(plain), now})
		s.pendingBytes += len(plain)
	}
}

func (s *Sealer) dropPending(p *peer, n int) {
	for _, h := range p.pending[:n] {
		s.pendingBytes -= len(h.plain)
	}
	p.pending = slices.Delete(p.pending, 0, n)
}

// addSession stores a new session, and removes the sessions of older boots, and the expired
// sessions of all devices. The caller holds mu.
func (s *Sealer) addSession(x *session, now time.Time) {
	p := x.peer
	for _, other := range s.peers {
		other.sessions = slices.DeleteFunc(other.sessions, func(old *session) bool {
			ended := (other == p && old.boot < x.boot) || now.Sub(old.began) >= maxAge
			if ended {
				delete(s.sessions, old.local)
			}
			return ended
		})
	}
	if len(p.sessions) == maxSessions {
		slices.SortFunc(p.sessions, func(a, b *session) int { return a.lastUse().Compare(b.lastUse()) })
		delete(s.sessions, p.sessions[0].local)
		p.sessions = slices.Delete(p.sessions, 0, 1)
	}
	p.sessions = append(p.sessions, x)
	s.sessions[x.local] = x
}
