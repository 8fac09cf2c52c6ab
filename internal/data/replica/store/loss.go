package store

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/data/sqlite"
)

// maxStarts is the number of takeovers after which a returning device can still tell what they have lost.
const maxStarts = 16

// Start is a takeover. All changes after its base are no part of the data any more.
type Start struct {
	ID    string           `json:"id"`
	Token uint64           `json:"token"`
	Base  takeover.Version `json:"base"`
	Time  time.Time        `json:"time"`            // of the base
	Sums  tree.Sums        `json:"sums"`            // of the base
	Names uint64           `json:"names,omitempty"` // sumOfNames of the base, or 0
}

// Loss has the changes of this device that a takeover on an older copy has left behind. Its times are only shown
// to people.
type Loss struct {
	Point uint64    `json:"point"` // the saved state that has them, or 0 until there is one
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	// Unsent is true if the program made them here, and no standby had confirmed them.
	Unsent bool      `json:"unsent,omitempty"`
	Found  time.Time `json:"found"`
}

func (l Loss) unsaved() bool { return l.Point == 0 && !l.Found.IsZero() }

// noteSaved records that a saved state has the content of the folders.
func (s *state) noteSaved(number uint64) {
	s.Saved = true
	if s.Loss.unsaved() {
		s.Loss.Point = number
	}
}

// forgetUnsavedLoss is called when the folders get other content.
func (s *state) forgetUnsavedLoss() {
	if s.Loss.unsaved() {
		s.Loss = Loss{}
	}
}

// Swap is a folder that somebody has put in the place of the program's own.
type Swap struct {
	Folder string `json:"folder"`
	// After is the highest number of a saved state at that time. The folder becomes a later one.
	After uint64 `json:"after"`
	// Vacant is when a folder was found without files, so that nothing is to be brought back. It is zero for any other.
	Vacant time.Time `json:"vacant,omitzero"`
}

// noteRefill is called before the data of a holder arrives, which gives an emptied folder its files back.
func (s *state) noteRefill(now time.Time) {
	// The warning about a replaced folder that is yet to be saved tells how to get its files, so it stays.
	unsaved := s.Swap.Folder != "" && s.Swap.After == s.LastNumber
	if stays := unsaved && s.Swap.Vacant.IsZero(); s.Edit.Emptied != "" && !stays {
		s.Swap = Swap{Folder: s.Edit.Emptied, After: s.LastNumber, Vacant: now}
	}
	s.Edit.Emptied = ""
}

// AddStart notes that the program starts on the present version, and returns the last takeovers. BecomePrimary saves that.
func (s *Store) AddStart(token uint64) []Start {
	own := s.Copy()
	if own.Version != own.Version.Live() { // otherwise no copy can be newer
		start := Start{ID: own.ID, Token: token, Base: own.Version, Time: own.Time, Sums: s.state.Sums}
		if s.hashesFit() {
			start.Names = sumOfNames(s.hashes.Index)
		}
		s.state.Starts = lastStarts(append(slices.Clone(s.state.Starts), start))
	}
	return s.state.Starts
}

func lastStarts(starts []Start) []Start { return starts[max(0, len(starts)-maxStarts):] }

// TakeStarts takes the last takeovers from a holder. If one has left changes of this device behind, those become
// a saved state and a Loss. The Store must be Scanned.
func (s *Store) TakeStarts(ctx context.Context, starts []Start) error {
	starts = lastStarts(starts)
	same := func(a, b Start) bool { return a.ID == b.ID && a.Token == b.Token }
	if len(starts) == 0 || slices.EqualFunc(starts, s.state.Starts, same) {
		return nil
	}
	loss, lost := s.lossBy(starts)
	s.state.Starts = starts
	if !lost {
		return s.saveState()
	}
	if err := s.markForSaving(ctx, history.Failover); err != nil {
		return err
	}
	s.state.Loss = loss
	return s.saveState()
}

// lossBy compares the copy with the base of the first takeover that has followed its run.
func (s *Store) lossBy(starts []Start) (_ Loss, lost bool) {
	own := s.Copy()
	i := slices.IndexFunc(starts, func(start Start) bool { return start.ID == own.ID && start.Token > own.Version.Token })
	canCompare := i >= 0 && own.Whole && own.ID == s.scanned
	hasMore := canCompare && starts[i].Base.Before(own.Version) && starts[i].Sums != s.index.Sums()
	if !hasMore {
		return Loss{}, false
	}
	loss := Loss{From: starts[i].Time, To: own.Time, Found: time.Now()}
	if own.Version != own.Version.Live() {
		return loss, true
	}
	if s.editName() != "" || s.state.Edit.Emptied != "" { // it has a warning of its own
		return Loss{}, false
	}
	written, hasLogs := lastWrite(s.index)
	// A version has a database without its WAL, so the sums differ even if nothing was written since.
	sameNames := starts[i].Names == 0 || starts[i].Names == sumOfNames(s.index)
	if hasLogs && sameNames && !written.After(loss.From) {
		return Loss{}, false
	}
	loss.Unsent = true
	loss.From = latest(loss.From, s.state.Started)
	if copied := s.state.Copied; !starts[i].Base.Before(copied.Version) {
		loss.From = latest(loss.From, copied.Until)
	}
	loss.To = latest(loss.From, written)
	return loss, true
}

// Copied is a version that a standby has confirmed, with the last instant at which the program had not changed it.
// After a takeover on that version, the loss begins no earlier, however old the version is.
type Copied struct {
	Version takeover.Version `json:"version"`
	Until   time.Time        `json:"until"`
}

// NoteCopied precedes NoteEnd, which saves it.
func (s *Store) NoteCopied(c Copied) { s.state.Copied = c }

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
