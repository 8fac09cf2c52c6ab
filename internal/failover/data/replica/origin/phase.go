package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Phase says where the content of the folders comes from, and whether other devices have it.
type Phase string

// The phases.
const (
	// Foreign files are no version: they were never replicated, or have changed behind the Store's back.
	Foreign Phase = "foreign"
	// Tainted files are foreign, and the journal still has versions that were meant for the files before.
	Tainted Phase = "tainted"
	// Filling is a first copy. It bypasses the journal.
	Filling Phase = "filling"
	// Following is a version that the holder has sent.
	Following Phase = "following"
	// Diverged is a version that the present holder never had.
	Diverged Phase = "diverged"
	// Authoring files belong to a program that runs here, or did until the device stopped.
	Authoring Phase = "authoring"
	// HandedOver is the last version of a program that ran here. A standby has it too.
	HandedOver Phase = "handed-over"
)

// Whole reports whether a program may start on the files.
func (p Phase) Whole() bool { return p == Following || p == Diverged || p.Author() }

// Author reports whether the program made the files here. A person may then edit them while it is stopped.
func (p Phase) Author() bool { return p == Authoring || p == HandedOver }

// Unique reports whether no other device may have the content.
func (p Phase) Unique() bool { return p != Filling && p != Following && p != HandedOver }

// MustKeep reports whether the content of the folders must be kept until a person drops it.
func (s State) MustKeep() bool {
	return slices.Contains([]history.Reason{history.Initial, history.OwnData, history.Edited, history.Suspect}, s.Reason) || (s.Reason == history.Replaced && s.Phase.Author())
}

// CutOff reports whether the program ran here until the device or this process stopped.
func (s State) CutOff() bool { return s.Phase == Authoring && !s.Ended }

// unrecordedSince returns the time after which the stored hashes may lack a change of the program or a person, or zero
// if the folders are not the program's.
func (s *State) unrecordedSince() time.Time {
	switch {
	case !s.Phase.Author():
		return time.Time{}
	case s.Stopped.IsZero() && !s.Started.IsZero():
		return s.Started.Add(-tree.ClockTick)
	}
	return s.Stopped
}

// StoppedCleanly reports whether the program has ended here in order, and no other data has arrived since. What a person
// then does to the folders is meant. behind says that the journal has a version.
func (s State) StoppedCleanly(behind bool) bool {
	if behind || s.CutOff() {
		return false
	}
	return s.Vacated || s.Phase.Author()
}
