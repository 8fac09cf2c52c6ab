package seal

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/flynn/noise"

	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

// Sealer encrypts and decrypts the packets of one link during one run of the agent. All
// methods are safe for concurrent use.
type Sealer struct {
	// Pace may be set before the first call.
	Pace pace.Pace

	trust *Trust
	boot  uint64
	run   uint64

	mu           sync.Mutex
	number       uint32 // of the last hello that was sent
	peers        map[deviceID]*peer
	sessions     map[uint32]*session // by local index
	pendingBytes int
	broadcasts   []pendingBroadcast // at most maxPending
	// outdatedAt is the time of the last answer to a device that runs on an old copy.
	outdatedAt time.Time
}

// pendingBroadcast is a packet to all devices. Each device that introduces itself gets it
// once.
type pendingBroadcast struct {
	pendingPacket
	sentTo map[deviceID]bool
}

// New creates a Sealer. boot must grow with every start of the device, and must be on stable
// storage before the call.
func New(t *Trust, boot uint64) *Sealer {
	return &Sealer{
		trust: t, boot: boot, run: identity.NewRun(t.private, boot), peers: map[deviceID]*peer{}, sessions: map[uint32]*session{},
	}
}

// Seal appends the packet that is to be sent now to dst. With a session, this is the encrypted
// plaintext, which is Overhead bytes longer. Without a session, the plaintext waits, and Seal
// appends a packet that leads to a session. It appends nothing while it waits for the answer
// to an earlier one. A packet to "" goes to every device that answers. dst must not overlap
// plaintext.
func (s *Sealer) Seal(dst []byte, to raft.NodeID, plaintext []byte) ([]byte, error) {
	now := time.Now()
	if to == "" {
		return s.sealToAll(dst, plaintext, now), nil
	}
	id, err := toDeviceID(to)
	if err != nil {
		return dst, fmt.Errorf("seal a packet: %w", err)
	}
	if s.trust.check(id) == ErrBlocked {
		return dst, nil
	}
	s.mu.Lock()
	p := s.peerOf(id, now)
	x := p.currentSession(now)
	if x == nil || !now.Before(x.renewAt) && now.Sub(p.lastAttempt) >= p.retryPause {
		s.addPending(p, plaintext, now)
		dst = append(dst, s.beginSession(p, now)...)
		s.mu.Unlock()
		return dst, nil
	}
	x.counter++
	counter := x.counter
	s.mu.Unlock()
	return x.seal(dst, counter, plaintext), nil
}

func (x *session) seal(dst []byte, counter uint64, plaintext []byte) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(append(dst, kindData), x.remote)
	dst = binary.BigEndian.AppendUint64(dst, counter)
	return x.send.Encrypt(dst, counter, dst[start:], plaintext)
}

// sealToAll stores a packet for all devices that answer the introduction.
func (s *Sealer) sealToAll(dst, plaintext []byte, now time.Time) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broadcasts = slices.DeleteFunc(s.broadcasts, func(h pendingBroadcast) bool { return now.Sub(h.at) >= pendingTimeout })
	if len(s.broadcasts) == maxPending {
		s.broadcasts = slices.Delete(s.broadcasts, 0, 1)
	}
	s.broadcasts = append(s.broadcasts, pendingBroadcast{pendingPacket{slices.Clone(plaintext), now}, map[deviceID]bool{}})
	return append(dst, s.trust.Announcement()...)
}

// beginSession returns an introduction or a hello, or nil while it is too early to repeat
// them. The caller holds mu.
func (s *Sealer) beginSession(p *peer, now time.Time) []byte {
	if !p.mayRetry(now) {
		return nil
	}
	first := len(p.handshakes) == 0
	if hello := s.helloTo(p, false, now); hello != nil {
		// The first hello is usually answered. Later ones may go to a false address, so they must
		// not delay the hello to a device that a search finds.
		if first {
			p.nextReply = now.Add(p.retryPause)
		}
		return hello
	}
	return s.trust.introduction(p.id, wantsAnswer)
}

// helloTo starts or repeats a handshake. It returns nil if the device is blocked or its public key is
// unknown. reply is true if an introduction causes the hello. The caller holds mu.
func (s *Sealer) helloTo(p *peer, reply bool, now time.Time) []byte {
	c := s.trust.contact(p.id)
	if c == nil {
		return nil
	}
	if again := p.repeatableHello(reply, now); again != nil {
		return again
	}
	s.number++
	h := hello{
		From: s.trust.self, To: p.id, Boot: s.boot, Run: s.run, Number: s.number, Index: s.freeIndex(), Public: s.trust.public,
	}
	packet, _ := binary.Append([]byte{kindHello}, binary.BigEndian, &h) // the fields have fixed lengths
	state, err := s.trust.handshake(c, packet, true)
	if err == nil {
		packet, _, _, err = state.WriteMessage(packet, nil)
	}
	if err != nil {
		return nil // the public key belongs to no private key
	}
	packet = appendMAC(packet, c.mac)
	p.addHandshake(handshake{state, h.Index, reply, packet, now})
	return slices.Clone(packet)
}

// handshake prepares one side of Noise_KK. The prologue binds the handshake to the cluster and
// to the header of the hello.
func (t *Trust) handshake(c *contact, header []byte, initiator bool) (*noise.HandshakeState, error) {
	suite := noise.NewCipherSuite(&curve{DHFunc: noise.DH25519, static: t.static, peer: c}, chaChaPoly, noise.HashSHA256)
	return noise.NewHandshakeState(noise.Config{
		CipherSuite: suite, Pattern: noise.HandshakeKK, Initiator: initiator,
		Prologue:      append([]byte("edgeraft session 1 "+t.cluster+"\x00"), header...),
		StaticKeypair: noise.DHKey{Private: t.private[:], Public: t.public[:]}, PeerStatic: c.public[:],
	})
}

// freeIndex returns an unused session index. It is random, so that packets for an earlier run of this
// device rarely match a session. The caller holds mu.
func (s *Sealer) freeIndex() uint32 {
	for {
		if i := rand.Uint32(); s.sessions[i] == nil {
			return i
		}
	}
}
