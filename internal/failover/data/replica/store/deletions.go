package store

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A version that removes a file, or half of one, is the typical mistake. So the version before it gets a
// restore point, and not only the one from up to an hour earlier. The limits spare the card where a program
// does that all the time.
const (
	deletionsPerHour = 12
	deletionsPerFile = 3 // in an hour
	// temporaryFor is the age up to which a removed file counts as a temporary one. Those get half of the points.
	temporaryFor = time.Minute
)

// deletions counts those points.
type deletions struct {
	since  time.Time
	count  int
	byFile map[string]int
}

// worthAPoint reports whether an operation destroys enough of an entry, and counts it then.
func (d *deletions) worthAPoint(op tree.Op, old *tree.Entry, now time.Time) bool {
	if op.Verb == tree.Write || !old.Is(tree.File) || 2*op.Meta.Size >= old.Size || isCompanion(op.Path) {
		return false
	}
	if d.byFile == nil || now.Sub(d.since) >= time.Hour {
		*d = deletions{since: now, byFile: map[string]int{}}
	}
	limit := deletionsPerHour
	if op.Verb == tree.Remove && now.Sub(time.Unix(0, old.ModTime)) < temporaryFor {
		limit /= 2
	}
	if d.count >= limit || d.byFile[op.Path] >= deletionsPerFile {
		return false
	}
	d.count++
	d.byFile[op.Path]++
	return true
}

// saveBeforeDeletion looks at the first batch of a version, which has the removals.
func (s *Store) saveBeforeDeletion(ctx context.Context, ops []tree.Op) error {
	if s.journal.MidVersion() || s.state.Phase.Unique() || s.state.Phase == origin.Filling {
		return nil
	}
	for _, op := range ops {
		if !s.deleted.worthAPoint(op, s.index.Get(op.Path), time.Now()) {
			continue
		}
		if s.Behind() {
			if err := s.Checkpoint(ctx); err != nil {
				return err
			}
		}
		if s.index == nil {
			return errChangedOutside
		}
		s.state.ExpectDeletion()
		s.urgent = s.states.UsesTrash() // the move of a large file's end must not be left to a takeover
		return s.saveState()
	}
	return nil
}
