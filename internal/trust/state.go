package trust

import (
	"bytes"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// state is shared by all members: the invitation, and the devices that were removed as
// stolen. It does not go through the log, because a thief may hold the majority or lead. Two
// states merge to the same result on every device, in whatever order they arrive.
type state struct {
	Epoch      uint64   // counts the invitations
	Invitation seal.Key // zero while a member has lost it
	// EpochLost is true from the damage of the file until the first report of a member.
	EpochLost bool
	// Blocked counts how often a device was blocked and admitted again. Odd means blocked.
	Blocked map[raft.NodeID]uint64
	// Joined has the cluster time at which this device first saw each member. A member that joined
	// before this device has 0. People need the times after a theft, because the thief may have
	// admitted other devices. So each device has its own, and they are not in the reports.
	Joined map[raft.NodeID]raft.Time

	// These fields are not in the reports either.
	Member   bool     // a configuration has listed this device
	Owned    bool     // it has, or one has listed an earlier ID of it; then the key file is only a copy
	LostID   string   // the ID of the lost invitation, or ""
	Replaced []string // the IDs of earlier invitations, at most maxReplaced
	Brought  seal.Key // see Keeper.UseInvitation; mostly zero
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
func (s state) merge(o state, known []raft.NodeID) state {
	secret := s.Invitation.Secret()
	other := o.Invitation.Secret()
	if o.Epoch > s.Epoch || (o.Epoch == s.Epoch && bytes.Compare(other[:], secret[:]) > 0) {
		s.Epoch = raise(s.Epoch, o.Epoch)
		s = s.withInvitation(o.Invitation)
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

// learn merges the state of another member. It replaces the resulting invitation if a thief may know that.
func (s state) learn(o state, known []raft.NodeID) state {
	next := s.merge(o, known)
	next.EpochLost = s.EpochLost && o.Invitation.IsZero()
	if s.Invitation.Equal(o.Invitation) {
		return next
	}
	rivals := !s.Invitation.IsZero() && !o.Invitation.IsZero()
	if s.EpochLost && rivals { // either invitation may be the stolen one
		next.Epoch += lostEpochLead
		return next.rotatedTo(seal.NewKey())
	}
	if s.hasReplaced(next.Invitation) { // a member that joined later cannot know that
		return next.rotatedTo(seal.NewKey())
	}
	// The newer invitation may come from a member that had not heard of a theft.
	winner := s
	loser := o
	if next.Invitation.Equal(o.Invitation) {
		winner = o
		loser = s
	}
	for _, id := range loser.blocked() {
		if slices.Contains(known, id) && loser.Blocked[id] > winner.Blocked[id] {
			return next.rotatedTo(seal.NewKey())
		}
	}
	return next
}

// count returns the state with another count for a device.
func (s state) count(id raft.NodeID, n uint64, known []raft.NodeID) state {
	o := state{Epoch: s.Epoch, Invitation: s.Invitation, Blocked: map[raft.NodeID]uint64{id: n}}
	return s.merge(o, append(slices.Clone(known), id))
}

func (s state) equal(o state) bool {
	return s.Epoch == o.Epoch && s.Invitation.Equal(o.Invitation) && maps.Equal(s.Blocked, o.Blocked)
}

func (s state) blocked() (ids []raft.NodeID) {
	for id, n := range s.Blocked {
		if n%2 == 1 {
			ids = append(ids, id)
		}
	}
	return ids
}
