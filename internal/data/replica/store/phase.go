package store

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// phase says where the content of the folders comes from, and whether other devices have it.
type phase string

const (
	// foreign files are no version: they were never replicated, or have changed behind the Store's back.
	foreign phase = "foreign"
	// tainted files are foreign, and the journal still has versions that were meant for the files before.
	tainted phase = "tainted"
	// filling is a first copy. It bypasses the journal.
	filling phase = "filling"
	// following is a version that the holder has sent.
	following phase = "following"
	// diverged is a version that the present holder never had.
	diverged phase = "diverged"
	// authoring files belong to a program that runs here, or did until the device stopped.
	authoring phase = "authoring"
	// handedOver is the last version of a program that ran here. A standby has it too.
	handedOver phase = "handed-over"
)

// whole reports whether a program may start on the files.
func (p phase) whole() bool { return p == following || p == diverged || p.author() }

// author reports whether the program made the files here. A person may then edit them while it is stopped.
func (p phase) author() bool { return p == authoring || p == handedOver }

// unique reports whether no other device may have the content.
func (p phase) unique() bool { return p != filling && p != following && p != handedOver }

// flags stand for the phase in format 1.
type flags struct {
	Whole   bool `json:"whole"`
	Author  bool `json:"author"`
	Unique  bool `json:"unique"`
	Filling bool `json:"filling"`
	Tainted bool `json:"tainted"`
}

func (f flags) phase() phase {
	switch {
	case f.Filling:
		return filling
	case !f.Whole && f.Tainted:
		return tainted
	case !f.Whole:
		return foreign
	case f.Author && f.Unique:
		return authoring
	case f.Author:
		return handedOver
	case f.Unique:
		return diverged
	}
	return following
}

// Reason says why a state was saved. The values are stored, and shown by `data list --json`.
type Reason = history.Reason

// The reasons. The last four stay until a person drops them.
const (
	Routine  Reason = ""         // the journal was full, an hour had passed, or the program had stopped
	Deletion Reason = "deletion" // the next version removed or emptied a file
	Takeover Reason = "takeover" // the program started on it
	Failover Reason = "failover" // the old holder had changes that had reached no standby
	Damaged  Reason = "damaged"  // the card had changed it, and it was repaired
	Imported Reason = "imported"
	Replaced Reason = "replaced" // a person chose other data; it stays if the program made it here

	Initial Reason = "initial" // the device had it before it became a standby; usually a package's stock files
	OwnData Reason = "own"     // the same, but it was more than the service had, belonged to an earlier service, or was not replicated until now
	Edited  Reason = "edited"  // somebody changed the files of a standby
	Suspect Reason = "suspect" // the holder lost or changed these files, perhaps without a write
)

// stays reports whether the content of the folders must be kept until a person drops it.
func (s *state) stays() bool {
	return slices.Contains([]Reason{Initial, OwnData, Edited, Suspect}, s.Reason) || (s.Reason == Replaced && s.Phase.author())
}

// cutOff reports whether the program ran here until the device or this process stopped.
func (s *state) cutOff() bool { return s.Phase == authoring && !s.Ended }

// unrecordedSince returns the time after which the stored hashes may lack a change of the program or a person, or zero
// if the folders are not the program's.
func (s *state) unrecordedSince() time.Time {
	switch {
	case !s.Phase.author():
		return time.Time{}
	case s.Stopped.IsZero() && !s.Started.IsZero():
		return s.Started.Add(-tree.ClockTick)
	}
	return s.Stopped
}
