package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// ErrPinned means that the lock stays with its owner until it is unpinned.
var ErrPinned = errors.New("the lock is pinned")

// Pin encodes the command with which the owner pins its lock.
func Pin(held Held, owner raft.NodeID, start Start) ([]byte, error) {
	return encode(pinRecord(held, owner, start))
}

func pinRecord(held Held, owner raft.NodeID, start Start) record {
	return record{Kind: kindPin, Name: held.Name, Token: held.Token, Device: owner, Boot: start.Boot}
}

// Unpin encodes the command with which the owner removes a pin that it has given up.
func Unpin(name string, pin raft.Index, owner raft.NodeID) ([]byte, error) {
	return encode(record{Kind: kindUnpin, Name: name, Token: pin, Device: owner})
}

// pin carries out a command of kindPin. The caller holds mu.
func (s *State) pin(r record, e raft.Entry) Outcome {
	locks := slices.Clone(s.locks)
	i, there := find(locks, r.Name)
	if !there || locks[i].Owner != r.Device || locks[i].Token != r.Token {
		return NotHeld
	}
	l := &locks[i]
	if l.Pin == 0 && l.Boot != r.Boot {
		return NotHeld // only a pin outlasts a reboot
	}
	if !s.confineData(*l, e.Index) {
		return NotHeld
	}
	l.Pin = e.Index
	l.Boot = r.Boot
	l.Successor = ""
	l.Asked = ""
	s.set(locks)
	return Done
}

// unpin carries out a command of kindUnpin or kindEvict. The caller holds mu.
func (s *State) unpin(r record) Outcome {
	locks := slices.Clone(s.locks)
	i, there := find(locks, r.Name)
	switch {
	case !there || locks[i].Pin == 0 || locks[i].Pin != r.Token:
		return NotHeld
	case r.Kind == kindEvict:
		locks = slices.Delete(locks, i, i+1)
	case locks[i].Owner == r.Device:
		locks[i].Pin = 0
	default:
		return NotHeld
	}
	s.set(locks)
	return Done
}

// Pin pins a lock of this device. The owner also calls it after a reboot, to renew the lock again.
func (a *Agent) Pin(ctx context.Context, held Held) (Lock, error) {
	a.mu.Lock()
	valid := a.holder.Claim(held, a.now())
	a.mu.Unlock()
	err := ErrLost
	if valid {
		err = a.propose(ctx, pinRecord(held, a.self, a.start))
	}
	if err != nil {
		return Lock{}, fmt.Errorf("pin the lock %s: %w", held.Name, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.holder.answered(held)
	return a.state.Lock(held.Name), nil
}

// Unpin removes a pin of this device. With force it frees the lock of any device instead.
func (a *Agent) Unpin(ctx context.Context, name string, pin raft.Index, force bool) error {
	command := record{Kind: kindUnpin, Name: name, Token: pin, Device: a.self}
	if force {
		command.Kind = kindEvict
	}
	if err := a.propose(ctx, command); err != nil {
		return fmt.Errorf("unpin the lock %s: %w", name, err)
	}
	return nil
}
