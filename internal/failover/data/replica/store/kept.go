package store

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A kept state also has the files that stay as they are, unless those take more than this, and more than the others.
const wholeBytes = 64 << 20

// keep saves files until a person drops them, if possible with all others. It removes from lost what it leaves out.
func (s *Store) keep(ctx context.Context, lost map[string]*tree.Entry) error {
	mixed := s.dropCorrupt(lost)
	if len(lost) == 0 {
		return nil
	}
	if mixed {
		return s.keepPart(ctx, lost, packstore.Edited)
	}
	reason := s.state.ReasonForAll()
	if rest := s.hashes.Size() - bytesOf(lost); rest <= max(wholeBytes, bytesOf(lost)) {
		if err := s.saveKept(ctx, s.hashes.Index, reason, false); !IsFull(err) {
			return err
		}
	}
	return s.keepPart(ctx, lost, reason)
}

// keepPart saves some files as a partial state.
func (s *Store) keepPart(ctx context.Context, files map[string]*tree.Entry, reason packstore.Reason) error {
	index, err := s.hashed(ctx, files, s.hashes.id)
	if err != nil {
		return err
	}
	err = s.saveKept(ctx, index, reason, true)
	if IsFull(err) && reason != packstore.Replaced { // which has a restore point to fall back on
		if err = s.makeRoom(s.Dir, demand{bytes: index.Used() + s.growth.bytes + tree.MaxBatch}); err == nil {
			err = s.saveKept(ctx, index, reason, true)
		}
	}
	if err != nil {
		return fmt.Errorf("keep the files that only this device has: %w", err)
	}
	return nil
}

func bytesOf(entries map[string]*tree.Entry) (size int64) {
	for _, e := range entries {
		size += e.Size
	}
	return size
}

func (s *Store) saveKept(ctx context.Context, index *tree.Index, reason packstore.Reason, partial bool) error {
	state := s.newState(reason)
	state.Partial = partial
	if !s.restoring { // a person has asked for that
		state.Edit = s.state.EditName(s.folders.Abs)
	}
	room := s.room() - s.growth.bytes
	if reason == packstore.Replaced && partial { // a restore point would borrow the rest of those files from the program
		room += s.Reserve / 2
	}
	number, err := s.states.SaveKept(ctx, state, index, room)
	if err == nil && !partial {
		s.state.NoteSaved(number)
	}
	return err
}
