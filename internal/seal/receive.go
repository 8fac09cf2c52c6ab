package seal

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/raft"
)

// Received is the result of Receive.
type Received struct {
	// From is the sender of a new and authentic packet of a session. For all other packets it
	// is empty.
	From raft.NodeID
	// Session identifies the session of the packet.
	Session uint32
	// Boot is the boot number of the sender.
	Boot uint64
	// Plain is the plaintext. It shares its memory with the packet. It is nil for packets that
	// only the Sealer uses.
	Plain []byte
	// Met is true for the first packet of a new session.
	Met bool
	// Skipped is the number of packets of the session that are missing directly before this one.
	// It is -1 for a late packet, which an earlier one has reported as missing.
	Skipped int
	// The caller sends Replies to the source of the packet. If Routed is set, it sends them to
	// the known address of ReplyTo instead. An unproved sender gets at most one reply, and no
	// longer one than its packet.
	Replies [][]byte
	ReplyTo raft.NodeID
	Routed  bool
	// Err is the reason for which the packet was refused, or nil. It wraps exactly one of the
	// sentinel errors of this package.
	Err error
}

// Receive authenticates a packet and decrypts it in place. It always overwrites the packet.
func (s *Sealer) Receive(packet []byte) Received {
	if len(packet) == 0 {
		return Received{Err: ErrTooShort}
	}
	k, known := kinds[packet[0]]
	switch {
	case !known:
		return Received{Err: ErrVersion}
	case len(packet) < k.length:
		return Received{Err: fmt.Errorf("%w: %d bytes", ErrTooShort, len(packet))}
	case len(packet) > k.length && packet[0] != kindData:
		return Received{Err: ErrVersion}
	}
	return k.receive(s, packet, time.Now())
}

// kinds has the length of each kind of packet. For kindData it is the least length.
var kinds = map[byte]struct {
	length  int
	receive func(*Sealer, []byte, time.Time) Received
}{
	kindData:         {Overhead, (*Sealer).receiveData},
	kindHello:        {helloLen, (*Sealer).receiveHello},
	kindAnswer:       {answerLen, (*Sealer).receiveAnswer},
	kindIntroduction: {introductionLen, (*Sealer).receiveIntroduction},
	kindLost:         {lostLen, (*Sealer).receiveLost},
}

// receiveData handles a packet of a session.
func (s *Sealer) receiveData(packet []byte, now time.Time) Received {
	counter := binary.BigEndian.Uint64(packet[offCounter:])
	s.mu.Lock()
	x := s.sessions[binary.BigEndian.Uint32(packet[offIndex:])]
	s.mu.Unlock()
	if x == nil || now.Sub(x.began) >= maxAge {
		return Received{Err: ErrNoSession, Replies: sessionLost(packet)}
	}
	in := Received{ReplyTo: x.peer.name}
	if in.Err = s.trust.check(x.peer.id); in.Err == ErrInvitation {
		in.Replies = sessionLost(packet) // the sender may have the newest invitation by now
	}
	if in.Err != nil {
		return in
	}
	body := packet[dataHeader:]
	plain, err := x.receive.Decrypt(body[:0], counter, packet[:dataHeader], body)
	if err != nil {
		return Received{Err: ErrAuth}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	in.Skipped = -1
	if newest := x.window.newest; counter > newest {
		in.Skipped = int(min(counter-newest-1, WindowSize))
	}
	if !x.window.accept(counter) {
		return Received{Err: ErrReplay}
	}
	if in.Met = x.heard.IsZero(); in.Met {
		in.Replies = s.sealPending(x, now)
	}
	x.heard, x.peer.used = now, now
	in.From = in.ReplyTo
	in.Session = x.local
	in.Boot = x.boot
	if len(plain) > 0 {
		in.Plain = plain
	}
	return in
}

// sessionLost returns the reply to a data packet whose session is not known.
func sessionLost(packet []byte) [][]byte {
	return [][]byte{append([]byte{kindLost}, packet[offIndex:dataHeader]...)}
}

// sealPending encrypts the packets that waited for a session. The caller holds mu.
func (s *Sealer) sealPending(x *session, now time.Time) (packets [][]byte) {
	p := x.peer
	for _, h := range p.pending {
		if now.Sub(h.at) < pendingTimeout {
			x.counter++
			packets = append(packets, x.seal(nil, x.counter, h.plain))
		}
	}
	s.dropPending(p, len(p.pending))
	return packets
}

// receiveHello answers the first message of a handshake. This device uses the session only
// after the other device has used it.
func (s *Sealer) receiveHello(packet []byte, now time.Time) Received {
	var h hello
	_, _ = binary.Decode(packet[1:], binary.BigEndian, &h) // the packet is long enough
	switch {
	case h.From == s.trust.self:
		return Received{Err: ErrOwn}
	case h.To != s.trust.self:
		return Received{Err: ErrNotForUs}
	case pack(identity.ID(h.Public)) != h.From:
		return Received{Err: ErrAuth}
	}
	in := Received{ReplyTo: raft.NodeIDFrom(h.From)}
	_, c, err := s.trust.addContact(h.Public, nil)
	if err != nil {
		if err == ErrInvitation { // the device may have the invitation, and this one does not know its key
			in.Replies = [][]byte{s.trust.introduction(h.From, wantsAnswer)}
		}
		in.Err = err
		return in
	}
	if signed := packet[:helloLen-macLen]; !validMAC(signed, packet[len(signed):], c.mac) {
		return Received{Err: ErrAuth}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.peerOf(h.From, now)
	outdated := h.Boot < p.boot
	if !outdated && !p.isNew(h) {
		return Received{Err: ErrReplay, ReplyTo: in.ReplyTo, Replies: p.repeatedAnswer(h, now)}
	}
	if outdated && now.Sub(s.outdatedAt) < outdatedPause {
		return Received{Err: ErrOldBoot}
	}
	x, reply, err := s.answerHello(p, c, h, packet, now)
	if err != nil {
		return Received{Err: fmt.Errorf("%w: %w", ErrAuth, err)}
	}
	in.Replies = [][]byte{reply}
	if outdated {
		s.outdatedAt, in.Err = now, ErrOldBoot
		return in
	}
	s.addSession(x, now)
	return in
}

// answerHello creates a session and the answer to a hello.
func (s *Sealer) answerHello(p *peer, c *contact, h hello, packet []byte, now time.Time) (*session, []byte, error) {
	state, err := s.trust.handshake(c, packet[:offNoise], false)
	if err != nil {
		return nil, nil, err
	}
	if _, _, _, err := state.ReadMessage(nil, packet[offNoise:helloLen-macLen]); err != nil {
		return nil, nil, err
	}
	x := &session{peer: p, local: s.freeIndex(), remote: h.Index, began: now, renewAt: now.Add(renewLate), boot: h.Boot}
	reply := binary.BigEndian.AppendUint32([]byte{kindAnswer}, h.Index)
	reply = binary.BigEndian.AppendUint32(reply, x.local)
	payload := binary.BigEndian.AppendUint64(nil, p.boot)
	payload = binary.BigEndian.AppendUint64(payload, p.runs[len(p.runs)-1].id)
	payload = binary.BigEndian.AppendUint64(payload, s.boot)
	reply, theirs, ours, err := state.WriteMessage(reply, payload)
	if err != nil {
		return nil, nil, err
	}
	x.receive, x.send = theirs.Cipher(), ours.Cipher()
	x.answer = appendMAC(reply, c.mac)
	return x, slices.Clone(x.answer), nil
}

// receiveAnswer handles the second message of a handshake, and returns the packets that
// waited. It returns at least one packet, because the other device uses the session only after
// that.
func (s *Sealer) receiveAnswer(packet []byte, now time.Time) Received {
	index := binary.BigEndian.Uint32(packet[offIndex:])
	s.mu.Lock()
	defer s.mu.Unlock()
	p, started := s.handshakeOf(index)
	if p == nil {
		return Received{Err: ErrNoSession}
	}
	if err := s.trust.check(p.id); err != nil {
		return Received{Err: err}
	}
	signed := packet[:answerLen-macLen]
	if c := s.trust.contact(p.id); c == nil || !validMAC(signed, packet[len(signed):], c.mac) {
		return Received{Err: ErrAuth}
	}
	payload, ours, theirs, err := started.ReadMessage(nil, signed[offNoise2:])
	if err != nil {
		return Received{Err: fmt.Errorf("%w: %w", ErrAuth, err)} // ReadMessage restores the state of the handshake
	}
	p.handshakes, p.retryPause, p.nextReply = nil, 0, time.Time{}
	known, run := binary.BigEndian.Uint64(payload), binary.BigEndian.Uint64(payload[8:])
	if known > s.boot && identity.IsRun(s.trust.private, known, run) { // otherwise the other device lies
		s.trust.supersede.Do(func() {
			s.trust.laterBoot = known
			close(s.trust.isSuperseded)
		})
		return Received{Err: ErrOldBoot}
	}
	x := &session{
		peer: p, local: index, remote: binary.BigEndian.Uint32(packet[offAnswerFrom:]), send: ours.Cipher(), receive: theirs.Cipher(),
		began: now, renewAt: now.Add(renewAfter), boot: binary.BigEndian.Uint64(payload[16:]), heard: now,
	}
	s.addSession(x, now)
	id := raft.NodeIDFrom(p.id)
	in := Received{From: id, Session: index, Boot: x.boot, Met: true, ReplyTo: id, Replies: s.sealPending(x, now)}
	if len(in.Replies) == 0 {
		x.counter++
		in.Replies = [][]byte{x.seal(nil, x.counter, nil)}
	}
	return in
}

// handshakeOf returns the handshake that makes the session with this index, and its peer, which is
// nil if there is none. The caller holds mu.
func (s *Sealer) handshakeOf(index uint32) (*peer, handshake) {
	for _, p := range s.peers {
		for _, h := range p.handshakes {
			if h.index == index {
				return p, h
			}
		}
	}
	return nil, handshake{}
}

// receiveIntroduction stores the public key of a member or an invited device. If the sender
// asks for an answer, it gets an introduction. Otherwise this device starts a handshake if
// packets wait for the sender.
func (s *Sealer) receiveIntroduction(packet []byte, now time.Time) Received {
	var sender introduction
	_, _ = binary.Decode(packet[1:], binary.BigEndian, &sender) // the packet is long enough
	switch {
	case sender.Public == s.trust.public:
		return s.trust.receiveOwnKey(packet, sender.Flags)
	case sender.To != s.trust.self && sender.To != allDevices:
		return Received{Err: ErrNotForUs}
	}
	id, _, err := s.trust.addContact(sender.Public, packet)
	if err != nil {
		return Received{Err: err}
	}
	in := Received{ReplyTo: raft.NodeIDFrom(id)}
	if sender.Flags&wantsAnswer != 0 {
		in.Replies = [][]byte{s.trust.introduction(id, 0)}
		return in
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.peerOf(id, now)
	for i := range s.broadcasts {
		if h := &s.broadcasts[i]; now.Sub(h.at) < pendingTimeout && !h.sentTo[id] && len(h.sentTo) < maxPeers {
			h.sentTo[id] = true
			s.addPending(p, h.plain, now)
		}
	}
	if len(p.pending) == 0 {
		return in
	}
	if x := p.currentSession(now); x != nil && now.Sub(x.heard) < s.Pace.Stretch(silentAfter) {
		in.Replies, in.Routed = s.sealPending(x, now), true
		return in
	}
	// A stranger can repeat an introduction from its own address, and then gets this hello. So
	// the hello neither delays nor replaces a hello that Seal sends to the address of the
	// device.
	if now.Before(p.nextReply) {
		return in
	}
	if hello := s.helloTo(p, true, now); hello != nil {
		p.nextReply = now.Add(minHelloPause)
		in.Replies = [][]byte{hello}
	}
	return in
}

// receiveLost handles the message that a device does not know a session, for example after a
// restart. A stranger can forge this message. So the session stays, and a new handshake starts
// at most once per lostSessionPause.
func (s *Sealer) receiveLost(packet []byte, now time.Time) Received {
	remote, counter := binary.BigEndian.Uint32(packet[offIndex:]), binary.BigEndian.Uint64(packet[offCounter:])
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.sessions {
		if x.remote != remote || counter == 0 || counter > x.counter || x.counter-counter >= WindowSize {
			continue
		}
		p := x.peer
		if now.Sub(p.lastAttempt) < lostSessionPause {
			break
		}
		in := Received{ReplyTo: raft.NodeIDFrom(p.id), Routed: true, Err: ErrNoSession}
		if hello := s.beginSession(p, now); hello != nil {
			in.Replies = [][]byte{hello}
		}
		return in
	}
	return Received{Err: ErrNoSession}
}
