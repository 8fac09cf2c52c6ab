package store

import (
	"context"
	"crypto/rand"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// Before a program starts, the files that have changed last are compared with their hashes: up to
	// inspectBytes, for up to inspectFor. The holder compares the others while the program runs.
	inspectBytes = 32 << 20
	inspectFor   = time.Second
	// inUseFor is the time after its last write for which a file counts as in use.
	inUseFor = time.Minute
	// maxLost limits Inspection.Lost.
	maxLost = 32
)

// Inspection is the state of the folders before a program starts.
type Inspection struct {
	// Baseline has the files whose hashes are proven, with their present stamps.
	Baseline *tree.Index
	ID       string // the lineage of their key
	// Certain is false if the program ran here until the device stopped. A write may then have reached the
	// card without its stamp.
	Certain bool
	// Damaged is a file that does not have its hashes, or "".
	Damaged string
	// Lost has files that had content when the program last ran here, and are now missing or empty.
	// It lacks those that the program was replacing when the power failed, and those that a person has removed.
	Lost []string
}

// Inspect compares the folders with the stored hashes.
func (s *Store) Inspect(ctx context.Context) (Inspection, error) {
	found := Inspection{Baseline: new(tree.Index), Certain: !s.state.CutOff()}
	if err := s.ensureHashes(ctx); err != nil {
		return found, err
	}
	if !s.hashes.keyed(s.state.ID) {
		return found, nil
	}
	found.ID = tree.Lineage(s.state.ID)
	unseen := s.hashes.Clone()
	// After an error the baseline is smaller. A file that cannot be replicated must not stop the program.
	walkErr := s.folders.WalkAll(ctx, func(p string, e *tree.Entry) error {
		if e.Size > 0 {
			unseen.Set(p, nil)
		}
		if known := s.expected(p, e); known != nil && !s.hashesUnproven() {
			expected := known.Clone()
			expected.Meta = e.Meta
			expected.Stamp = e.Stamp
			found.Baseline.Set(p, expected)
			return s.budget.Take(e)
		}
		return nil
	})
	chosen := s.state.Version.Token == 0
	unseenAreMissing := walkErr == nil && !chosen
	for p, e := range unseen.All() {
		hadData := e.Size > 0 && !isCompanion(p)
		if unseenAreMissing && hadData && len(found.Lost) < maxLost && !s.isExplained(p) {
			found.Lost = append(found.Lost, p)
		}
	}
	slices.Sort(found.Lost)
	found.Damaged = s.findDamage(ctx, found.Baseline)
	return found, ctx.Err()
}

// isExplained reports whether something but the card explains a missing or empty file. That is a write to the file
// or to its directory which the stored hashes may lack. The restore point of a standby, which expires, is then enough.
func (s *Store) isExplained(p string) bool {
	for ; ; p = path.Dir(p) {
		root, name := s.folders.Locate(p)
		if root == nil {
			return false
		}
		info, err := root.Lstat(name)
		switch {
		case err == nil && s.state.UnrecordedFrom.IsZero():
			return s.state.Phase == origin.Authoring && info.ModTime().After(s.state.Started.Add(-tree.ClockTick))
		case err == nil: // tar and rsync set the date of a directory back, but not the time of its change
			return latest(info.ModTime(), tree.ChangeTime(info)).After(s.state.UnrecordedFrom)
		case tree.IsRoot(p):
			return false
		}
	}
}

// ensureHashes reads small folders whose hashes are missing or damaged. The sum of the version still shows damage.
func (s *Store) ensureHashes(ctx context.Context) error {
	if s.state.Phase.Unique() || s.hashesFit() || !s.state.Whole || s.extent.Size > inspectBytes {
		return nil
	}
	return s.Scan(ctx, s.state.ID)
}

// expected returns the stored entry of a file that shows no sign of a write, or nil.
func (s *Store) expected(p string, found *tree.Entry) *tree.Entry {
	known := s.hashes.Get(p)
	if !known.Is(tree.File) || found.Kind != tree.File || !sameOutline(p, known, found) {
		return nil
	}
	// fdatasync(2) does not store the time of a write. So after a power cut, a file that was in use may have
	// new content under its old time. Just after a takeover, that time is one of the last holder.
	written := known.Date()
	writtenLately := written.After(s.state.Started.Add(-inUseFor)) && s.hashes.at.Sub(written) < inUseFor
	if s.state.CutOff() && (writtenLately || s.isOpenDatabase(p)) {
		return nil
	}
	return known
}

// isOpenDatabase reports whether SQLite has left a log beside a file, from which it may have written to it.
func (s *Store) isOpenDatabase(p string) bool {
	return slices.ContainsFunc(family(p), func(relative string) bool {
		if relative == p || !isCompanion(relative) {
			return false
		}
		e, _ := s.folders.Stat(relative) // an error is like no log
		return e != nil
	})
}

// HasMoreFiles reports whether the stored hashes have a file that is missing or empty in an index.
func (s *Store) HasMoreFiles(index *tree.Index) bool {
	if s.hashes.Index == nil {
		return false
	}
	return slices.ContainsFunc(s.hashes.Changed(index), func(p string) bool {
		return s.hashes.Get(p).OrEmpty().Size > 0 && index.Get(p).OrEmpty().Size == 0 && !isCompanion(p)
	})
}

func sameOutline(p string, a, b *tree.Entry) bool {
	// The sums have whole seconds, for file systems that store no more.
	return tree.SumsOf(p, a).Outline == tree.SumsOf(p, b).Outline && (a.ModTime == b.ModTime || b.ModTime%int64(time.Second) == 0)
}

func (s *Store) findDamage(ctx context.Context, baseline *tree.Index) string {
	ctx, cancel := context.WithTimeout(ctx, inspectFor)
	defer cancel()
	paths := baseline.NewestFiles(inspectBytes)
	key := tree.KeyOf(s.hashes.id)
	for _, p := range paths {
		e := baseline.Get(p).Clone()
		if err := s.folders.HashFile(ctx, key, p, e); err == nil && e.Hashes.Sum() != baseline.Get(p).Hashes.Sum() {
			return p
		}
	}
	return ""
}

// MarkCorrupt records that the card has damaged a file, so that no program starts on the folders before a repair.
func (s *Store) MarkCorrupt(p string) error {
	s.noteDamage(s.folders.Abs(p))
	s.letGo()
	s.state.MarkDamaged(s.Behind())
	return s.settle()
}

// Adopt declares the present content to be the data with a new ID. The caller has made a Checkpoint.
func (s *Store) Adopt(ctx context.Context, id string) error {
	if err := s.ensureHashes(ctx); err != nil {
		return err
	}
	if !s.state.Whole { // the person accepts the files as they are
		if err := s.forgetHashes(); err != nil {
			return fmt.Errorf("remove the stored hashes: %w", err)
		}
	}
	s.state.Choose(id)
	return s.becomeAuthor(ctx)
}

// Reclaim declares the present content to be whole, whatever an earlier time of replication has left in the private
// directory. The saved states stay. It is for the device on which the program has run since without a copy.
func Reclaim(ctx context.Context, c Config) error {
	s, err := Open(ctx, c)
	if err != nil {
		return err
	}
	defer s.Close()
	if own := s.Copy(); own.ID == "" || own.Whole {
		return nil
	}
	return s.Adopt(ctx, rand.Text())
}

// BecomePrimary hands the folders to the program, whose run has this Live version. The caller has made a Checkpoint.
func (s *Store) BecomePrimary(ctx context.Context, live takeover.Version) error {
	s.state.Claim(live, time.Now())
	return s.becomeAuthor(ctx)
}

func (s *Store) becomeAuthor(ctx context.Context) error {
	s.DropScan()
	s.saveBeforeChange(ctx, packstore.Takeover)
	marks, err := marksOf(s.folders)
	if err != nil {
		return err
	}
	s.state.BeginRun(marks)
	return s.saveState()
}

// NoteEnd records the orderly end of a program whose last version no other device has. seen is when the folders
// were last seen as in the stored hashes, or zero if that is unknown. The program may have changed them since, as it stopped.
func (s *Store) NoteEnd(seen time.Time) error {
	if err := s.folders.FlushAll(); err != nil {
		return err
	}
	s.state.EndRun(seen)
	return s.saveState()
}

// Seal records the last version of a program that has ended. No device without it may be current.
func (s *Store) Seal(c Commit) error {
	s.state.Seal(c, time.Now())
	return s.saveState()
}

// MarkUnusable records that the program must not start on this copy. The caller has made a Checkpoint.
func (s *Store) MarkUnusable() error {
	s.state.Disqualify()
	return s.saveState()
}
