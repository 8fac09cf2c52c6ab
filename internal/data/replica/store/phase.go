package store

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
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

// mustKeep reports whether the content of the folders must be kept until a person drops it.
func (s *state) mustKeep() bool {
	return slices.Contains([]history.Reason{history.Initial, history.OwnData, history.Edited, history.Suspect}, s.Reason) || (s.Reason == history.Replaced && s.Phase.author())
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
