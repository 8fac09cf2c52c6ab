package trust

import (
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/internal/seal"
)

// ErrReplaced refuses an invitation that the cluster has replaced.
var ErrReplaced = errors.New("the cluster has replaced this invitation, and never takes it back; sudo edgeraft invite prints the present one on a member")

// maxReplaced is how many replaced invitations a device remembers. Beyond that it forgets the second one:
// the first is the one that images and scripts have.
const maxReplaced = 256

// withInvitation returns the state with another invitation, and remembers the replaced one.
func (s state) withInvitation(key seal.Key) state {
	if s.Invitation.Equal(key) {
		return s
	}
	if was := s.invitationID(); was != "" && was != key.ID().String() {
		s.Replaced = append(slices.Clone(s.Replaced), was)
	}
	if len(s.Replaced) > maxReplaced {
		s.Replaced = slices.Delete(slices.Clone(s.Replaced), 1, 2)
	}
	s.Invitation = key
	s.LostID = ""
	return s
}

// rotatedTo returns the state with a key as the next invitation.
func (s state) rotatedTo(key seal.Key) state {
	if !s.Invitation.Equal(key) {
		s.Epoch++
		s.Brought = seal.Key{}
	}
	return s.withInvitation(key)
}

// bring returns the state with an invitation that a person has given to this device.
func (s state) bring(key seal.Key) state {
	switch {
	case s.invitationID() == key.ID().String():
		s.Brought = seal.Key{}
		return s.withInvitation(key)
	case s.Member:
		s.Brought = key
		return s
	}
	// It may be of another cluster, whose members know how often it was replaced.
	return state{Invitation: key, Blocked: s.Blocked, Joined: s.Joined}
}

// invitationID returns the ID of the invitation, or "" if not even that is known.
func (s state) invitationID() string {
	if s.Invitation.IsZero() {
		return s.LostID
	}
	return s.Invitation.ID().String()
}

func (s state) hasReplaced(key seal.Key) bool {
	return !key.IsZero() && slices.Contains(s.Replaced, key.ID().String())
}

// credential returns the invitation for handshakes, which may be zero.
func (s state) credential() seal.Key {
	if s.Brought.IsZero() {
		return s.Invitation
	}
	return s.Brought
}

// Invitation returns the present invitation of the cluster. While a member has lost it, known is false, and
// key is one that no other device has.
func (k *Keeper) Invitation() (key seal.Key, known bool) { return k.orStandIn(k.current().Invitation) }

// Credential is like Invitation, but prefers the key of UseInvitation. Handshakes use it.
func (k *Keeper) Credential() (key seal.Key, known bool) {
	return k.orStandIn(k.current().credential())
}

func (k *Keeper) orStandIn(key seal.Key) (_ seal.Key, known bool) {
	if key.IsZero() {
		return k.standIn, false
	}
	return key, true
}

// NeedsKeyFile is false if the device has the invitation of its cluster.
func (k *Keeper) NeedsKeyFile() bool {
	s := k.current()
	return !s.Owned || s.Invitation.IsZero()
}

// IsMember reports whether a configuration has listed this device.
func (k *Keeper) IsMember() bool { return k.current().Member }

// RefuseReplaced returns ErrReplaced if the cluster of this device has replaced an invitation.
func (k *Keeper) RefuseReplaced(key seal.Key) error {
	if s := k.current(); s.Owned && s.hasReplaced(key) {
		return ErrReplaced
	}
	return nil
}

// UseInvitation takes an invitation that a person has brought from a member. A device that is a member
// itself uses it only to find its leader, and tells nobody.
func (k *Keeper) UseInvitation(key seal.Key) error {
	if err := k.RefuseReplaced(key); err != nil {
		return err
	}
	return k.change(func(s state) state { return s.bring(key) })
}

// LeaderFound ends the use of an invitation that was brought to a member. It never waits for the disk.
func (k *Keeper) LeaderFound() {
	if k.current().Brought.IsZero() {
		return
	}
	err := k.replace(func(s state) state {
		s.Brought = seal.Key{}
		return s
	})
	if err != nil {
		k.cfg.Log.Error("the invitation of the cluster cannot be used", "error", err)
	}
}

// Rotate makes a key the next invitation of all members.
func (k *Keeper) Rotate(key seal.Key) error {
	if err := k.RefuseReplaced(key); err != nil {
		return err
	}
	return k.change(func(s state) state { return s.rotatedTo(key) })
}

// Disown makes the key file count again once this device has another ID. A member that starts under its
// present ID undoes that.
func (k *Keeper) Disown() error {
	k.saving.Lock()
	defer k.saving.Unlock()
	s := k.current()
	if !s.Owned {
		return nil
	}
	s.Owned = false
	return writeFile(k.cfg, s)
}
