package seal

import (
	"bytes"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// maxClusterName is the longest cluster name that NewTrust accepts, in bytes.
	maxClusterName = 255
	// maxContacts is the number of public keys that are stored. Beyond it, the key of a device
	// that is no member is removed.
	maxContacts = 4 * raft.MaxMembers
	macLen      = 16
)

// Trust stores the devices that may send packets to this one, and their public keys. The
// Sealers of all links share it. All methods are safe for concurrent use.
type Trust struct {
	cluster         string
	private, public [identity.KeyLen]byte
	static          *ecdh.PrivateKey
	self            deviceID
	nonce           uint64        // tells this run from a twin; never 0
	noted           atomic.Uint64 // the nonce in the last note of another run, or 0

	mu         sync.RWMutex
	keyID      KeyID  // of the invitation
	invitation []byte // derived from the invitation and the cluster's name
	members    map[deviceID]bool
	blocked    map[deviceID]bool
	contacts   map[deviceID]*contact // at most maxContacts

	supersede    sync.Once
	isSuperseded chan struct{}
	laterBoot    uint64
}

// contact has the public key of a device. It is immutable.
type contact struct {
	public [identity.KeyLen]byte
	shared []byte // the secret of the two static key pairs
	mac    []byte // the key for MACs between this device and the other one
}

// NewTrust creates the Trust of the device with this private key, in the cluster of this name.
func NewTrust(private [identity.KeyLen]byte, cluster string, invitation Key) (*Trust, error) {
	if cluster == "" || len(cluster) > maxClusterName {
		return nil, fmt.Errorf("prepare encryption: the cluster's name must have 1 to %d bytes, not %d", maxClusterName, len(cluster))
	}
	if private == ([identity.KeyLen]byte{}) {
		return nil, errors.New("prepare encryption: the device has no key")
	}
	static, err := ecdh.X25519().NewPrivateKey(private[:])
	if err != nil {
		return nil, fmt.Errorf("prepare encryption: %w", err)
	}
	public := [identity.KeyLen]byte(static.PublicKey().Bytes())
	t := &Trust{
		cluster: cluster, private: private, public: public, static: static, self: pack(identity.ID(public)), nonce: rand.Uint64() | 1,
		contacts: map[deviceID]*contact{}, isSuperseded: make(chan struct{}),
	}
	return t, t.SetInvitation(invitation)
}

// Self returns the ID of this device.
func (t *Trust) Self() raft.NodeID { return raft.NodeIDFrom(t.self) }

// Superseded returns a channel that is closed when another device knows a later boot of this
// device. Then this device runs on an old copy of its database, or another device runs on a
// newer copy.
func (t *Trust) Superseded() <-chan struct{} { return t.isSuperseded }

// LaterBoot returns the boot number that has closed the channel of Superseded. It may only be called after that.
func (t *Trust) LaterBoot() uint64 { return t.laterBoot }

// SetInvitation replaces the invitation. Devices that were accepted by the previous
// invitation, and are no members, must introduce themselves again.
func (t *Trust) SetInvitation(k Key) error {
	if k.IsZero() {
		return errors.New("prepare encryption: the invitation is empty")
	}
	secret, err := hkdf.Key(sha256.New, k.bytes[:], []byte(t.cluster), "edgeraft introduction 1", sha256.Size)
	if err != nil {
		return fmt.Errorf("prepare encryption: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keyID, t.invitation = k.ID(), secret
	maps.DeleteFunc(t.contacts, func(id deviceID, _ *contact) bool { return !t.members[id] })
	return nil
}

// SetMembers sets the members. They need no invitation.
func (t *Trust) SetMembers(ids []raft.NodeID) { t.set(&t.members, ids) }

// SetBlocked sets the devices whose packets are refused from now on, including members.
func (t *Trust) SetBlocked(ids []raft.NodeID) { t.set(&t.blocked, ids) }

func (t *Trust) set(to *map[deviceID]bool, ids []raft.NodeID) {
	all := make(map[deviceID]bool, len(ids))
	for _, id := range ids {
		if id.Valid() {
			all[pack(id)] = true
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	*to = all
}

func (t *Trust) isMember(id deviceID) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.members[id]
}

// IsMember reports whether a device is a member.
func (t *Trust) IsMember(id raft.NodeID) bool { return id.Valid() && t.isMember(pack(id)) }

// check returns the reason to refuse the packets of a device, or nil.
func (t *Trust) check(id deviceID) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.checkLocked(id)
}

// checkLocked is check for a caller that holds mu.
func (t *Trust) checkLocked(id deviceID) error {
	if t.blocked[id] {
		return ErrBlocked
	}
	if t.members[id] || t.contacts[id] != nil {
		return nil
	}
	return ErrInvitation
}

// contact returns the public key of a device, or nil if it is unknown or the device is
// blocked.
func (t *Trust) contact(id deviceID) *contact {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.blocked[id] {
		return nil
	}
	return t.contacts[id]
}

// addContact stores the public key of a device. Trust must accept the device, or the introduction
// must prove the invitation. introduction may be nil.
func (t *Trust) addContact(public [identity.KeyLen]byte, introduction []byte) (deviceID, *contact, error) {
	id := pack(identity.ID(public))
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.checkLocked(id)
	if err == ErrInvitation && introduction != nil {
		err = t.checkInvitation(introduction)
	}
	if c := t.contacts[id]; err != nil || c != nil {
		return id, c, err
	}
	shared, err := multiply(t.static, public[:])
	if err != nil {
		return id, nil, fmt.Errorf("%w: %w", ErrAuth, err)
	}
	key, err := hkdf.Key(sha256.New, shared, []byte(t.cluster), "edgeraft hello 1", sha256.Size)
	if err != nil {
		return id, nil, fmt.Errorf("%w: %w", ErrAuth, err)
	}
	if len(t.contacts) >= maxContacts {
		t.evictContact()
	}
	t.contacts[id] = &contact{public: public, shared: shared, mac: key}
	return id, t.contacts[id], nil
}

// evictContact removes a device that is no member. There is one, because maxContacts exceeds the
// number of members. The caller holds mu.
func (t *Trust) evictContact() {
	for id := range t.contacts {
		if !t.members[id] {
			delete(t.contacts, id)
			return
		}
	}
}

// introduction returns a packet with the public key of this device and a proof of the invitation. It
// is as long as a hello.
func (t *Trust) introduction(to deviceID, flags byte) []byte {
	t.mu.RLock()
	defer t.mu.RUnlock()
	signed, _ := binary.Append([]byte{kindIntroduction}, binary.BigEndian, introduction{t.keyID, flags, to, t.public}) // fixed lengths
	return append(appendMAC(signed, t.invitation), make([]byte, introductionLen-introductionSigned-macLen)...)
}

// checkInvitation returns nil if an introduction packet proves the invitation. The caller holds mu.
func (t *Trust) checkInvitation(packet []byte) error {
	signed := packet[:introductionSigned]
	switch {
	case validMAC(signed, packet[len(signed):len(signed)+macLen], t.invitation):
		return nil
	case bytes.HasPrefix(signed[1:], t.keyID[:]):
		return ErrAuth // the sender claims to have the invitation
	}
	return ErrInvitation
}

func appendMAC(packet, key []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(packet)
	return append(packet, h.Sum(nil)[:macLen]...)
}

func validMAC(signed, mac, key []byte) bool {
	h := hmac.New(sha256.New, key)
	h.Write(signed)
	return hmac.Equal(h.Sum(nil)[:macLen], mac)
}
