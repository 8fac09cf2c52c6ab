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
			return next.rotatedTo(seal.NewKey())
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
	if !k.IsBlocked(id) {
		return nil
	}
	return k.change(func(s state) state { return s.count(id, (s.Blocked[id]+1)&^1, nil) })
}

// UndoAdmit blocks a device again that has not become a member, and so has not learned the invitation.
func (k *Keeper) UndoAdmit(id raft.NodeID) error {
	return k.change(func(s state) state { return s.count(id, s.Blocked[id]|1, nil) })
}

// IsBlocked reports whether a device is shut out.
func (k *Keeper) IsBlocked(id raft.NodeID) bool { return k.current().Blocked[id]%2 == 1 }
