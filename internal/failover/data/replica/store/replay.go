package store

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Behind reports whether the folders lack a version that is in the journal.
func (s *Store) Behind() bool { return s.journal.Committed() > 0 }

// Checkpoint gives the folders the last version, and drops the beginning of the next one.
func (s *Store) Checkpoint(ctx context.Context) error {
	if err := s.Verify(ctx); err != nil {
		return err
	}
	return s.replay(ctx)
}

func (s *Store) replay(ctx context.Context) error {
	if s.state.WaitsForEdits() {
		return nil
	}
	return s.replayJournal(ctx)
}

// replayJournal is not interrupted: the takeover that would do so needs it too.
func (s *Store) replayJournal(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	if s.journal.MidVersion() {
		s.DropScan()
	}
	if !s.Behind() {
		return s.emptyJournal()
	}
	err := s.applyJournal(ctx)
	if errors.Is(err, journal.ErrDamaged) {
		return s.loseJournal()
	}
	if err != nil {
		return fmt.Errorf("replay the journal: %w", err)
	}
	return s.endReplay(ctx)
}

func (s *Store) applyJournal(ctx context.Context) error {
	if s.state.Replaying == 0 {
		affected, err := s.prepareReplay(ctx, nil)
		if err != nil {
			return err
		}
		if err := s.beginReplay(affected); err != nil {
			return err
		}
	}
	if err := s.applier.followPlan(s.states.Trash(), s.Reserve/stepShare); err != nil {
		return err
	}
	if s.state.Moves {
		if err := s.replayMoves(); err != nil {
			return err
		}
	}
	if err := s.replayUnedited(s.applier.apply); err != nil {
		return err
	}
	return s.applier.finish()
}

// prepareReplay saves what the replay will overwrite, and checks that it can be finished.
func (s *Store) prepareReplay(ctx context.Context, recovered []trash.Move) (effects, error) {
	if err := s.states.Trash().SavePlan(trash.Plan{}); err != nil {
		return nil, fmt.Errorf("remove the plan of an earlier attempt: %w", err)
	}
	affected, err := s.affected()
	if err == nil {
		affected.makeWayFor(recovered)
		s.growth = affected.growth()
		s.replayed = affected.overwritten() + s.growth.bytes
		err = s.fitReplay(s.growth, s.freeBytes)
	}
	if err == nil && s.state.Phase != origin.Tainted {
		err = s.preserve(ctx, affected, recovered)
	}
	if damage, ok := errors.AsType[saved.DamageError](err); ok && !s.state.Phase.Unique() && !s.restoring {
		err = s.blameCard(damage)
	}
	if err == nil && s.state.Phase == origin.Tainted {
		s.preserveTainted(ctx, affected)
	}
	if err == nil {
		err = s.refuseViewed(maps.Keys(affected))
	}
	if err != nil && (s.state.Phase.Unique() || s.restoring) && s.state.Phase != origin.Tainted {
		// No version in this journal was confirmed, and the old content must remain usable.
		s.DropScan()
		return nil, errors.Join(err, s.emptyJournal())
	}
	return affected, err
}

// blameCard spares it for a file that somebody has written to since the last Verify. The next one finds that edit.
func (s *Store) blameCard(damage saved.DamageError) error {
	if s.hashesFit() && s.hashes.Get(damage.Path).Is(tree.File) && !s.isDamaged(damage.Path, damage.Block) {
		return errChangedOutside
	}
	return s.MarkCorrupt(damage.Path)
}

// beginReplay is the step after which there is no way back to the version in the folders.
func (s *Store) beginReplay(affected effects) error {
	if err := s.clearTraces(affected); err != nil {
		return err
	}
	if len(affected.removals()) > 0 {
		s.states.NoteRemoval()
	}
	s.state.BeginReplay(s.journal.Committed(), affected.hasMoves())
	return s.saveState()
}

func (s *Store) endReplay(ctx context.Context) error {
	last := s.journal.Last()
	intact := s.state.Phase != origin.Tainted
	if intact && s.hashes.keyed(last.ID) && (s.hashesFit() || s.hashes.Sums().SameFiles(last.Sums)) {
		index, err := s.replayedIndex(ctx)
		if err != nil {
			return err
		}
		intact = index.Sums().Content == last.Sums.Content
		if intact {
			err = s.Record(index, last.ID)
		} else {
			err = s.spoilReplay(index)
		}
		if err != nil {
			return err
		}
	}
	s.extent.Changed = last.Time
	if s.needsAnchor() {
		s.state.NextGeneration()
	}
	s.state.EndReplay(last, intact)
	return s.emptyJournal()
}

// spoilReplay handles a replay whose patches have met damaged blocks.
func (s *Store) spoilReplay(found *tree.Index) error {
	name := s.folders.Roots()[0]
	for p, e := range found.All() {
		if s.index != nil && s.index.Get(p) != nil && s.index.Get(p).Hashes.Sum() != e.Hashes.Sum() {
			name = p
		}
	}
	return s.MarkCorrupt(name)
}

// loseJournal gives up the versions in a damaged journal. The device has confirmed them, so it must not
// count as current any more.
func (s *Store) loseJournal() error {
	s.noteDamage(s.shown(journalName))
	if s.state.Replaying > 0 || !s.hashesFit() { // nothing can vouch for the folders either
		s.letGo()
		s.state.MarkDamaged(false)
		if err := s.settle(); err != nil {
			return err
		}
	}
	s.DropScan()
	s.state.Disqualify()
	return s.emptyJournal()
}
