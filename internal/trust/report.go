package trust

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// A report to another member is, with big-endian numbers: kind (1), epoch (8),
// invitation (32), and for each known device its ID (16) and count (8).
const (
	kindReport = 1
	kindAnswer = 2 // to a report; it draws no other, or two full lists would never end it
	headBytes  = 1 + 8 + seal.KeyLen
	entryBytes = raft.NodeIDLen + 8
)

// noInvitation, with epoch 0, is in the report of a member that has lost the invitation. In every release
// it loses against any other.
var noInvitation = seal.KeyFrom([seal.KeyLen]byte{seal.KeyLen - 1: 1})

func (s state) encode(kind byte) []byte {
	if s.Invitation.IsZero() {
		s.Epoch = 0
		s.Invitation = noInvitation
	}
	secret := s.Invitation.Secret()
	b := binary.BigEndian.AppendUint64([]byte{kind}, s.Epoch)
	b = append(b, secret[:]...)
	for _, id := range slices.Sorted(maps.Keys(s.Blocked)) {
		b = binary.BigEndian.AppendUint64(append(b, id...), s.Blocked[id])
	}
	return b
}

var errMalformed = errors.New("malformed")

func decode(b []byte) (s state, err error) {
	listBytes := len(b) - headBytes
	validLength := listBytes >= 0 && listBytes%entryBytes == 0 && listBytes/entryBytes <= maxBlocked
	if !validLength || (b[0] != kindReport && b[0] != kindAnswer) {
		return s, errMalformed
	}
	s.Epoch = binary.BigEndian.Uint64(b[1:])
	s.Invitation = seal.KeyFrom([seal.KeyLen]byte(b[9:]))
	s.Blocked = map[raft.NodeID]uint64{}
	for b = b[headBytes:]; len(b) > 0; b = b[entryBytes:] {
		id := raft.NodeID(b[:raft.NodeIDLen])
		if !id.Valid() {
			return s, errMalformed
		}
		s.Blocked[id] = binary.BigEndian.Uint64(b[raft.NodeIDLen:])
	}
	if s.Invitation.IsZero() {
		return s, errMalformed
	}
	if s.Invitation.Equal(noInvitation) {
		return state{Blocked: s.Blocked}, nil
	}
	return s, nil
}
