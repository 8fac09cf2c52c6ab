package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/raft"
)

// Event is an input of a Machine.
type Event interface{ event() }

// Reply is the outcome of a call of the agent.
type Reply struct {
	Err  error
	Code string // of Err, such as api.CodeLockLost
}

// Preference tells where a person wants the program to run.
type Preference uint8

// The preferences.
const (
	Anywhere Preference = iota
	Here
	Elsewhere
)

// Events that answer no request.
type (
	// Begin is the first event. A lock with the token 0 stands for none.
	Begin struct {
		Pinned api.Lock // its pin is stored on this device
		// Survivor is the lock of a program that has outlasted an earlier driver, and KillAt that of its last Term.
		Survivor api.Lock
		KillAt   raft.Time
	}
	// Tick only tells the time.
	Tick struct{}
	// Beat is the moment for a renewal.
	Beat struct{}
	// Hurry ends the pause before a restart, because a person has repaired the program.
	Hurry struct{}
	// Stop asks for an orderly end.
	Stop struct{ Cause error }
	// OwnerShown follows a ShowOwner that has succeeded.
	OwnerShown struct{}
	// AddressFailed follows an Extend that could not keep the virtual IP.
	AddressFailed struct{ Err error }
	// FreezeFailed follows a Pause or a Resume that has failed.
	FreezeFailed struct{ Err error }
	// Progressed tells whether the program serves its clients.
	Progressed struct {
		Up      bool
		Failing bool   // a part of it is in a crash loop
		Detail  string // what it waits for
		Why     reason.Reason
	}
	// StopDelayed tells which part of the program is slow to stop, and what a person can do about it.
	StopDelayed struct {
		Detail string
		Why    reason.Reason
	}
	// Checked is the result of one health check.
	Checked struct{ Err error }
	// Hung says that the health check has failed too often.
	Hung struct{ Err error }
	// Exited says that no process of the program is left, and that none can start.
	Exited struct {
		Code  int
		Err   error // the cause, if more is known than the code
		Final bool  // a person has ended the run, so it must not start again
		// Restarts counts the restarts of a part that have not helped, in the time Looped before the end.
		Restarts int
		Looped   raft.Time
	}
)

// Answers to requests.
type (
	// Surveyed answers Survey.
	Surveyed struct {
		Alone      api.Lock // that of a forced pin, under which the program starts without the cluster
		Ineligible error    // why this device must not take the lock
		NoData     error    // why its copy of the data does not allow that yet
		DataID     string
		Revision   string // changes when the program is repaired or upgraded
		Recovered  bool   // the holder has sent Recovered; only known if Survey has Failed
		Last       bool   // the other devices should go first
		Fallback   bool   // the program has last worked on this device, and fails on another one
		Preferred  Preference
		PreferErr  error // the preferred device is not exactly one member
	}
	// Acquired answers Acquire.
	Acquired struct {
		Reply
		Lock        api.Lock
		Unreachable bool // the agent was not reached
	}
	// Renewed answers Renew.
	Renewed struct {
		Reply
		Lock        api.Lock
		Alone       bool  // a forced pin stands in, and the cluster was not asked
		PinWanted   bool  // a person wants the lock pinned to this device
		Freeze      bool  // the program may be frozen
		DataFailure error // why the program cannot go on with the data of this device
	}
	// Prepared answers Prepare.
	Prepared struct {
		Err error
		// Yielded says that Err is no failure: another device has newer data, and is to get the lock.
		Yielded bool
	}
	// Started answers Start. Without an error, Exited follows some time later.
	Started struct{ Err error }
	// Assessed answers Assess.
	Assessed struct{ Fit bool }
	// Approached answers Approach.
	Approached struct{ Near bool }
	// Saved answers Save. Revision is as in Surveyed.
	Saved struct{ Revision string }
	// Sent answers Send.
	Sent struct{}
	// Pinned answers Pin.
	Pinned struct{ Reply }
	// PinChanged answers StorePin, ForgetPin and Unpin.
	PinChanged struct{ Err error }
	// Recorded answers Record.
	Recorded struct{ Err error }
	// Released answers Release.
	Released struct{ Err error }
)

func (Begin) event()         {}
func (Tick) event()          {}
func (Beat) event()          {}
func (Hurry) event()         {}
func (Stop) event()          {}
func (OwnerShown) event()    {}
func (AddressFailed) event() {}
func (FreezeFailed) event()  {}
func (StopDelayed) event()   {}
func (Progressed) event()    {}
func (Checked) event()       {}
func (Hung) event()          {}
func (Exited) event()        {}
func (Surveyed) event()      {}
func (Acquired) event()      {}
func (Renewed) event()       {}
func (Prepared) event()      {}
func (Started) event()       {}
func (Assessed) event()      {}
func (Approached) event()    {}
func (Saved) event()         {}
func (Sent) event()          {}
func (Pinned) event()        {}
func (PinChanged) event()    {}
func (Recorded) event()      {}
func (Released) event()      {}
