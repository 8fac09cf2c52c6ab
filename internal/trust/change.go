package trust

import (
	"fmt"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// ErrTooManyBlocked is the error of Block if the list of blocked devices is full.
var ErrTooManyBlocked = fmt.Errorf("%d devices are shut out, and there is no room for more", maxBlocked)

// Block shuts a stolen device out, and replaces the invitation. After an error other than ErrTooManyBlocked,
// the device is shut out until the next restart.
func (k *Keeper) Block(id raft.NodeID) error {
	known := k.known()
	full := false
	err := k.change(func(s state) state {
		next := s.count(id, s.Blocked[id]|1, known)
		full = next.Blocked[id]%2 == 0
		if !full {
			next.Epoch++
			next.Invitation = seal.NewKey()
		}
		return next
	})
	if full {
		return ErrTooManyBlocked
	}
	return err
}

// Admit lifts the block of a device, which the operator wants as a member again.
func (k *Keeper) Admit(id raft.NodeID) error {
	if k.current().Blocked[id]%2 == 0 {
		return nil
	}
	return k.change(func(s state) state { return s.count(id, (s.Blocked[id]+1)&^1, nil) })
}

// UseInvitation takes an invitation that a person has brought from another member.
func (k *Keeper) UseInvitation(key seal.Key) error {
	return k.change(func(s state) state {
		s.Invitation = key
		s.Epoch = 0 // the members know better how often it was replaced
		s.EpochLost = false
		return s
	})
}

// Rotate makes a key the next invitation of all members.
func (k *Keeper) Rotate(key seal.Key) error {
	return k.change(func(s state) state { return s.rotatedTo(key) })
}

// RotateOffline is Rotate while no agent runs. present is the invitation in the key file.
func RotateOffline(dataDir, keyFile string, present, next seal.Key) error {
	s, err := readFile(dataDir, present)
	if err != nil {
		return err
	}
	if err := writeFile(dataDir, s.rotatedTo(next)); err != nil {
		return err
	}
	return seal.WriteKeyFile(keyFile, next, true)
}
