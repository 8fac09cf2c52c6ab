package store

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// AddStart notes that the program starts on the present version, and returns the last takeovers. BecomePrimary saves that.
func (s *Store) AddStart(token uint64) []origin.Takeover {
	own := s.Copy()
	if own.Version != own.Version.Live() { // otherwise no copy can be newer
		start := origin.Takeover{ID: own.ID, Token: token, Base: own.Version, Time: own.Time, Sums: s.state.Sums}
		if s.hashesFit() {
			start.Names = sumOfNames(s.hashes.Index)
		}
		s.state.AddTakeover(start)
	}
	return s.state.Takeovers
}

// TakeStarts takes the last takeovers from a holder. If one has left changes of this device behind, those become
// a saved state and a Loss. The Store must be Scanned.
func (s *Store) TakeStarts(ctx context.Context, starts []origin.Takeover) error {
	if !s.state.LearnTakeovers(starts) {
		return nil
	}
	loss, lost := s.lossBy(s.state.Takeovers)
	if !lost {
		return s.saveState()
	}
	if err := s.markForSaving(ctx, packstore.Failover); err != nil {
		return err
	}
	s.state.NoteLoss(loss)
	return s.saveState()
}

// lossBy compares the copy with the base of the first takeover that has followed its run.
func (s *Store) lossBy(starts []origin.Takeover) (_ origin.Loss, lost bool) {
	own := s.Copy()
	i := slices.IndexFunc(starts, func(start origin.Takeover) bool { return start.ID == own.ID && start.Token > own.Version.Token })
	canCompare := i >= 0 && own.Whole && own.ID == s.scanned
	hasMore := canCompare && starts[i].Base.Before(own.Version) && starts[i].Sums != s.index.Sums()
	if !hasMore {
		return origin.Loss{}, false
	}
	loss := origin.Loss{From: starts[i].Time, To: own.Time, Found: time.Now()}
	if own.Version != own.Version.Live() {
		return loss, true
	}
	if s.state.EditName(s.folders.Abs) != "" || s.state.Edit.Emptied != "" { // it has a warning of its own
		return origin.Loss{}, false
	}
	written, hasLogs := lastWrite(s.index)
	// A version has a database without its WAL, so the sums differ even if nothing was written since.
	sameNames := starts[i].Names == 0 || starts[i].Names == sumOfNames(s.index)
	if hasLogs && sameNames && !written.After(loss.From) {
		return origin.Loss{}, false
	}
	loss.Unsent = true
	loss.From = latest(loss.From, s.state.Started)
	if copied := s.state.Copied; !starts[i].Base.Before(copied.Version) {
		loss.From = latest(loss.From, copied.Until)
	}
	loss.To = latest(loss.From, written)
	return loss, true
}

// NoteCopied precedes NoteEnd, which saves it.
func (s *Store) NoteCopied(c origin.Copied) { s.state.NoteCopied(c) }

// sumOfNames covers the changes that leave no new date on a file, such as a removal or a chmod.
func sumOfNames(index *tree.Index) (sum uint64) {
	for p, e := range index.All() {
		if isCompanion(p) {
			continue
		}
		bare := tree.Entry{Meta: e.Meta}
		bare.Size = 0
		bare.ModTime = 0
		sums := tree.SumsOf(p, &bare)
		sum += sums.Outline + sums.Owners
	}
	return sum
}

// lastWrite returns the newest date of a file with data, and whether there is a file beside a database.
func lastWrite(index *tree.Index) (at time.Time, hasLogs bool) {
	for p, e := range index.All() {
		hasLogs = hasLogs || isCompanion(p)
		if e.Size > 0 && !strings.HasSuffix(p, sqlite.IndexSuffix) {
			at = latest(at, e.Date())
		}
	}
	return at, hasLogs
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
