package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Phase says where the content of the folders comes from, and whether other devices have it.
type Phase string

// The package comment lists all changes between the phases.
const (
	// Foreign files are no version: they were never replicated, or have changed behind the Store's back.
	Foreign Phase = "foreign"
	// Tainted files are foreign, while the journal still has confirmed versions that were meant for the files as they
	// were before.
	Tainted Phase = "tainted"
	// Filling files are a first copy that is still arriving. It bypasses the journal.
	Filling Phase = "filling"
	// Following files are a version that the holder has sent.
	Following Phase = "following"
	// Diverged files are a version that the present holder never had.
	Diverged Phase = "diverged"
	// Authoring files belong to a program that runs here or has last run here. They may have changes that no standby
	// has.
	Authoring Phase = "authoring"
	// HandedOver files are the last version of a program that ran here. A standby has that version too.
	HandedOver Phase = "handed-over"
)

// Whole reports whether a program may start on the files.
func (p Phase) Whole() bool { return p == Following || p == Diverged || p.Author() }

// Author reports whether the program made the files here. A person may then edit them while it is stopped.
func (p Phase) Author() bool { return p == Authoring || p == HandedOver }

// Unique reports whether this device might hold the only copy of the content.
func (p Phase) Unique() bool { return p != Filling && p != Following && p != HandedOver }

// MustKeep reports whether the content of the folders must be kept until a person drops it.
func (s State) MustKeep() bool {
	return slices.Contains([]packstore.Reason{packstore.Initial, packstore.OwnData, packstore.Edited, packstore.Suspect}, s.Reason) || (s.Reason == packstore.Replaced && s.Phase.Author())
}

// CutOff reports whether the program ran here until the device or this process stopped.
func (s State) CutOff() bool { return s.Phase == Authoring && !s.Ended }

// unrecordedSince returns the time after which the stored hashes may lack a change of the program or a person, or zero
// if the folders are not the program's.
func (s *State) unrecordedSince() time.Time {
	switch {
	case !s.Phase.Author():
		return time.Time{}
	case s.UnrecordedFrom.IsZero() && !s.Started.IsZero():
		return s.Started.Add(-tree.ClockTick)
	}
	return s.UnrecordedFrom
}

// StoppedCleanly reports whether the program has ended here in order, and no other data has arrived since. A change of
// the folders is then a person's wish, and not a failure. behind says that the journal has a version.
func (s State) StoppedCleanly(behind bool) bool {
	if behind || s.CutOff() {
		return false
	}
	return s.AwaitsMount || s.Phase.Author()
}
