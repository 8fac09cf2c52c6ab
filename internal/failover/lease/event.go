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
	Err error
	// Code is the code of Err, such as api.CodeLockLost.
	Code string
}

// Preference tells where a person wants the program to run.
type Preference uint8

// Anywhere means that no device is preferred. Here and Elsewhere say whether the preferred device is this one.
const (
	Anywhere Preference = iota
	Here
	Elsewhere
)

// These events answer no request.
type (
	// Begin is the first event. A lock with the token 0 stands for none.
	Begin struct {
		// Pinned is the lock whose pin is stored on this device.
		Pinned api.Lock
		// Survivor is the lock of a program that has outlasted an earlier driver. KillAt is from that program's last
		// Term.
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
		Up bool
		// Failing says that a part of the program is in a crash loop.
		Failing bool
		// Detail says what the program waits for.
		Detail string
		Why    reason.Reason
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
		Code int
		// Err is the cause of the end, if more is known than the exit code.
		Err error
		// Final says that a person has ended the run, so the program must not start again.
		Final bool
		// Restarts counts the restarts of a part that have not helped. They took the time Looped, just before the end.
		Restarts int
		Looped   raft.Time
	}
)

// These events answer requests.
type (
	// Surveyed answers Survey.
	Surveyed struct {
		// Alone is the lock of a forced pin, under which the program starts without the cluster. Its token is 0 if
		// there is no such pin.
		Alone api.Lock
		// Ineligible is the reason why this device must not take the lock, or nil.
		Ineligible error
		// NoData is the reason why this device's copy of the data does not allow it to take the lock yet, or nil.
		NoData error
		DataID string
		// Revision changes when the program is repaired or upgraded.
		Revision string
		// Recovered says that the holder has sent the action Recovered. It is known only if the Survey had Failed.
		Recovered bool
		// Last says that the other devices should go first.
		Last bool
		// Fallback says that the program has last worked on this device, and fails on another one.
		Fallback  bool
		Preferred Preference
		// PreferErr is set if the name of the preferred device does not match exactly one member.
		PreferErr error
	}
	// Acquired answers Acquire.
	Acquired struct {
		Reply
		Lock api.Lock
		// Unreachable says that the agent was not reached.
		Unreachable bool
	}
	// Renewed answers Renew.
	Renewed struct {
		Reply
		Lock api.Lock
		// Alone says that a forced pin stands in, and that the cluster was not asked. Any answer without Alone ends a
		// forced pin.
		Alone bool
		// PinWanted says that a person wants the lock pinned to this device.
		PinWanted bool
		// Freeze says that the program may be frozen when its lease ends.
		Freeze bool
		// DataFailure is the reason why the program cannot go on with the data of this device, or nil.
		DataFailure error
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
	// RevisionRead answers ReadRevision. Revision is as in Surveyed.
	RevisionRead struct{ Revision string }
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
func (RevisionRead) event()  {}
func (Sent) event()          {}
func (Pinned) event()        {}
func (PinChanged) event()    {}
func (Recorded) event()      {}
func (Released) event()      {}
