package store

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Point is a saved state of the folders.
type Point = saved.Info

// Saved is the part of a Store that needs neither the folders nor any room.
type Saved interface {
	States() *saved.States
	Notes() origin.Notes
	Close()
}

// OpenSaved gives access to the saved states while Open fails. It leaves the journal and the folders as they are,
// and converts nothing.
func OpenSaved(c Config) (Saved, error) {
	s := &Store{Config: c, onlySaved: true}
	s.folders, _ = tree.Open(c.Layout) // without them, nothing can be borrowed
	if err := s.openPrivate(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// States returns the saved states.
func (s *Store) States() *saved.States { return s.states }

func (s *Store) openStates() (err error) {
	s.states, err = saved.Open(saved.Config{
		Path: s.path(), Shown: s.Dir, Layout: s.Layout, Folders: s.folders, Ledger: &s.state.Ledger, CopyBytes: s.CopyBytes, Host: host{s},
		Chosen: s.Chosen,
	})
	return err
}

// host is the Store as its saved states see it.
type host struct{ *Store }

func (h host) Room() int64         { return h.room() - h.growth.bytes }
func (h host) SaveLedger() error   { return h.saveState() }
func (h host) Damaged(name string) { h.noteDamage(name) }
func (h host) Shortened()          { h.state.NoteShortened(time.Now()) }

func (h host) Content() saved.Content {
	c := saved.Content{Index: cmp.Or(h.hashes.Index, new(tree.Index)), Lineage: tree.Lineage(h.hashes.id)}
	switch {
	case h.onlySaved:
		c.Role = saved.Broken
	case h.state.Phase == origin.Authoring:
		c.Role = saved.Holder
	case h.state.Phase == origin.Following && h.hasVersion(h.state.ID):
		c.Role = saved.Standby
	}
	return c
}

func (h host) Suspect(p string, n int64) error {
	if h.onlySaved || !h.hashesFit() || !h.isDamaged(p, n) {
		return nil
	}
	return cmp.Or(h.MarkCorrupt(p), errors.New("the card has damaged it; try again after the repair"))
}

// Packing reports whether Pack has work.
func (s *Store) Packing() bool {
	return s.hasVersion(s.state.ID) && !s.journal.MidVersion() && s.states.HasBacklog()
}

// packBeforeReady is called before a takeover becomes likely, whose program would overwrite borrowed blocks. The next
// saved state meets any error again.
func (s *Store) packBeforeReady(ctx context.Context, limit saved.Effort) {
	if s.hashesFit() && s.state.Whole {
		_ = s.states.PackAhead(ctx, limit)
	}
}

// Pack copies some more of the folders to the packs, the newest files first.
func (s *Store) Pack(ctx context.Context) error {
	if !s.Packing() {
		return nil
	}
	err := s.states.PackAhead(ctx, saved.InBackground)
	damage, differs := errors.AsType[saved.DamageError](err)
	switch {
	case differs && s.isDamaged(damage.Path, damage.Block):
		return s.MarkCorrupt(damage.Path)
	case differs || tree.IsGone(err): // Maintain notices the edit
		return nil
	case err != nil:
		return err
	}
	return s.states.Review(ctx)
}
