package agent

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// trustState is shared by all members: the invitation, and the devices that were removed as
// stolen. It does not go through the log, because a thief may hold the majority or lead. Two
// states merge to the same result on every device, in whatever order they arrive.
type trustState struct {
	Epoch      uint64 // counts the invitations
	Invitation seal.Key
	// EpochLost is true from the damage of the file until the first report of a member.
	EpochLost bool
	// Blocked counts how often a device was blocked and admitted again. Odd means blocked.
	Blocked map[raft.NodeID]uint64
	// Joined has the cluster time at which this device first saw each member. A member that joined
	// before this device has 0. People need the times after a theft, because the thief may have
	// admitted other devices. So each device has its own, and they are not in the reports.
	Joined map[raft.NodeID]raft.Time
}

// joinTimes returns the new value of Joined for the present members.
func joinTimes(was map[raft.NodeID]raft.Time, members []raft.NodeID, self raft.NodeID, now raft.Time) map[raft.NodeID]raft.Time {
	_, here := was[self]
	next := map[raft.NodeID]raft.Time{}
	for _, id := range members {
		at, seen := was[id]
		if !seen && (here || id == self) {
			at = max(now, 1)
		}
		next[id] = at
	}
	return next
}

// maxRaise is by how much one report may raise a number. A thief could otherwise set it to the
// end of its range, and no later command would count.
const maxRaise = 1 << 32

// lostEpochLead puts an invitation ahead of all that members which are off may still have.
const lostEpochLead = 1 << 16

// raise returns the newer of two numbers. If theirs is too far ahead, raise returns a number between them
// that is odd if theirs is.
func raise(ours, theirs uint64) uint64 {
	if theirs > ours && theirs-ours > maxRaise {
		return ours&^1 + maxRaise + theirs&1
	}
	return max(ours, theirs)
}

// merge returns the newer invitation and the newer count of each device. If there is no room for a
// known device, merge drops an unknown one, because a thief can invent devices.
func (s trustState) merge(o trustState, known []raft.NodeID) trustState {
	secret, other := s.Invitation.Secret(), o.Invitation.Secret()
	if o.Epoch > s.Epoch || o.Epoch == s.Epoch && bytes.Compare(other[:], secret[:]) > 0 {
		s.Epoch, s.Invitation = raise(s.Epoch, o.Epoch), o.Invitation
	}
	s.Blocked = maps.Clone(s.Blocked)
	if s.Blocked == nil {
		s.Blocked = map[raft.NodeID]uint64{}
	}
	for _, id := range slices.Sorted(maps.Keys(o.Blocked)) {
		if _, listed := s.Blocked[id]; !listed && len(s.Blocked) >= maxBlocked && slices.Contains(known, id) {
			for _, other := range slices.Sorted(maps.Keys(s.Blocked)) {
				if !slices.Contains(known, other) {
					delete(s.Blocked, other)
					break
				}
			}
		}
		if _, listed := s.Blocked[id]; listed || len(s.Blocked) < maxBlocked {
			s.Blocked[id] = raise(s.Blocked[id], o.Blocked[id])
		}
	}
	return s
}

// learn merges the state of another member. If the newer invitation comes from a member that had not
// heard of a theft, the thief may know it. Then learn replaces it.
func (s trustState) learn(o trustState, known []raft.NodeID) trustState {
	next := s.merge(o, known)
	next.EpochLost = false
	if s.Invitation.Equal(o.Invitation) {
		return next
	}
	if s.EpochLost { // either invitation may be the stolen one
		next.Epoch += lostEpochLead
		next.Invitation = seal.NewKey()
		return next
	}
	winner, loser := s, o
	if next.Invitation.Equal(o.Invitation) {
		winner, loser = o, s
	}
	for _, id := range loser.blocked() {
		if slices.Contains(known, id) && loser.Blocked[id] > winner.Blocked[id] {
			next.Epoch++
			next.Invitation = seal.NewKey()
			break
		}
	}
	return next
}

// count returns the state with another count for a device.
func (s trustState) count(id raft.NodeID, n uint64, known []raft.NodeID) trustState {
	o := trustState{Epoch: s.Epoch, Invitation: s.Invitation, Blocked: map[raft.NodeID]uint64{id: n}}
	return s.merge(o, append(slices.Clone(known), id))
}

func (s trustState) equal(o trustState) bool {
	return s.Epoch == o.Epoch && s.Invitation.Equal(o.Invitation) && maps.Equal(s.Blocked, o.Blocked)
}

func (s trustState) blocked() (ids []raft.NodeID) {
	for id, n := range s.Blocked {
		if n%2 == 1 {
			ids = append(ids, id)
		}
	}
	return ids
}

// A report to another member is, with big-endian numbers: kind (1), epoch (8),
// invitation (32), and for each known device its ID (16) and count (8).
const (
	trustVersion = 1 // of the file
	trustReport  = 1
	trustAnswer  = 2 // to a report; it draws no other, or two full lists would never end it
	trustHead    = 1 + 8 + seal.KeyLen
	trustEntry   = raft.NodeIDLen + 8
)

func (s trustState) encode(kind byte) []byte {
	secret := s.Invitation.Secret()
	b := binary.BigEndian.AppendUint64([]byte{kind}, s.Epoch)
	b = append(b, secret[:]...)
	for _, id := range slices.Sorted(maps.Keys(s.Blocked)) {
		b = binary.BigEndian.AppendUint64(append(b, id...), s.Blocked[id])
	}
	return b
}

var errBadTrust = errors.New("malformed")

func decodeTrust(b []byte) (s trustState, err error) {
	if len(b) < trustHead || b[0] != trustReport && b[0] != trustAnswer || (len(b)-trustHead)%trustEntry != 0 || (len(b)-trustHead)/trustEntry > maxBlocked {
		return s, errBadTrust
	}
	s.Epoch = binary.BigEndian.Uint64(b[1:])
	s.Invitation = seal.KeyFrom([seal.KeyLen]byte(b[9:]))
	s.Blocked = map[raft.NodeID]uint64{}
	for b = b[trustHead:]; len(b) > 0; b = b[trustEntry:] {
		id := raft.NodeID(b[:raft.NodeIDLen])
		if !id.Valid() {
			return s, errBadTrust
		}
		s.Blocked[id] = binary.BigEndian.Uint64(b[raft.NodeIDLen:])
	}
	if s.Invitation.IsZero() {
		return s, errBadTrust
	}
	return s, nil
}

// trustFile is the file trustName. The invitation is in the key file.
type trustFile struct {
	Version    int                       `json:"version"`
	Epoch      uint64                    `json:"epoch"`
	Invitation string                    `json:"invitation_id"`
	Blocked    map[raft.NodeID]uint64    `json:"blocked"`
	Joined     map[raft.NodeID]raft.Time `json:"joined"`
	EpochLost  bool                      `json:"epoch_lost,omitempty"`
}

// readTrust returns the state that belongs to an invitation. Another invitation than that of
// the file was brought by hand, so any other member knows better.
func readTrust(dir string, invitation seal.Key) (trustState, error) {
	s := trustState{Invitation: invitation, Blocked: map[raft.NodeID]uint64{}}
	text, err := smallfile.Read(filepath.Join(dir, trustName), maxTrustFile)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	var f trustFile
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	if err != nil || f.Version != trustVersion {
		s.EpochLost = true
		return s, fmt.Errorf("read which devices were removed as stolen: %w", errors.Join(err, errBadTrust))
	}
	if f.Invitation == invitation.ID().String() {
		s.Epoch = f.Epoch
		s.EpochLost = f.EpochLost
	}
	s.Joined = f.Joined
	for id, n := range f.Blocked {
		if id.Valid() && len(s.Blocked) < maxBlocked {
			s.Blocked[id] = n
		}
	}
	return s, nil
}

// writeTrust writes the file.
func writeTrust(dir string, s trustState) error {
	text, err := json.Marshal(trustFile{
		Version: trustVersion, Epoch: s.Epoch, Invitation: s.Invitation.ID().String(), Blocked: s.Blocked, Joined: s.Joined,
		EpochLost: s.EpochLost,
	})
	if err == nil {
		err = smallfile.Replace(filepath.Join(dir, trustName), append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("store the removed devices: %w", err)
	}
	return nil
}
