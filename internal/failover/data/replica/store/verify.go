package store

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Extent is the amount of data in the folders.
type Extent struct {
	Size    int64     `json:"size"`
	Entries int       `json:"entries"` // with the folders themselves, so 0 stands for unknown
	Changed time.Time `json:"changed,omitzero"`
	Dirs    int       `json:"-"`
}

// Add counts an entry.
func (x *Extent) Add(e *tree.Entry) {
	x.Size += e.Size
	x.Entries++
	if e.Kind == tree.Dir {
		x.Dirs++
	}
	if at := time.Unix(0, e.ModTime); e.Kind == tree.File && at.After(x.Changed) {
		x.Changed = at
	}
}

// Extent returns that of the last version, or else what the last look at the folders has found.
func (s *Store) Extent() Extent {
	x := s.extent
	if s.index != nil && s.state.Phase == origin.Following && !s.journal.MidVersion() {
		x.Size = s.index.Size()
		x.Entries = s.index.Len()
		if s.Behind() {
			x.Changed = s.Copy().Time
		}
	}
	return x
}

// Verify compares the folders with the state. It reads only files that show a sign of a write.
func (s *Store) Verify(ctx context.Context) error {
	if err := s.verifyMarks(ctx); err != nil {
		return err
	}
	if s.state.Phase == origin.Filling || s.state.Replaying > 0 {
		return nil
	}
	var outline uint64
	var extent Extent
	var written bool
	listed := s.state.Whole && s.hashesFit() && !s.state.Phase.Author()
	sealed := s.state.Phase == origin.HandedOver && s.state.StoppedCleanly(s.Behind()) && s.hashesFit() && !s.hashesUnproven()
	err := s.walk(ctx, func(p string, e *tree.Entry) error {
		written = written || (sealed && s.differsFromSeal(p, e))
		written = written || (listed && s.hasOtherDate(p, e))
		outline += tree.SumsOf(p, e).Outline
		extent.Add(e)
		return nil
	})
	// A file that cannot be replicated must not keep the program from the only copy.
	if err != nil && (!s.state.Phase.Author() || ctx.Err() != nil) {
		return err
	}
	s.extent = extent
	if outline == s.state.Sums.Outline && !written {
		return nil
	}
	if s.state.WaitsForEdits() && s.state.UndoEdit(outline, s.hashes.Index) {
		return s.saveState()
	}
	return s.takeEdit(ctx, outline)
}
