package raft

import "errors"

// Errors of proposals, reads and changes. With all of them except
// ErrOutcomeUnknown the request has no effect, now or later.
var (
	// ErrNoLeader: no leader with a quorum was known before the caller stopped
	// waiting.
	ErrNoLeader = errors.New("no leader is known")
	// ErrNotLeader: only the leader can do this. Send the request to the leader.
	ErrNotLeader = errors.New("this device is not the leader")
	// ErrNoSuccessor: the device is no voter, or was not heard lately.
	ErrNoSuccessor = errors.New("no voter that is heard could take over")
	// ErrNotFounded: the device belongs to no cluster yet.
	ErrNotFounded = errors.New("this device belongs to no cluster yet")
	// ErrRemoved: the device is no longer a member of its cluster.
	ErrRemoved = errors.New("this device was removed from its cluster")
	// ErrAlreadyFounded: the device already belongs to a cluster.
	ErrAlreadyFounded = errors.New("this device belongs to a cluster already")
	// ErrFounding: the device founds its cluster together with others.
	ErrFounding = errors.New("this device creates its cluster together with others")
	// ErrBusy: a limit on work in flight is reached. Try again later.
	ErrBusy = errors.New("too many proposals are in flight")
	// ErrLogFull: the log has reached its limit in bytes.
	ErrLogFull = errors.New("the log is full")
	// ErrDiskFull: the disk has no room for more of the log.
	ErrDiskFull = errors.New("the disk is full")
	// ErrTooLarge: the command is larger than the limit.
	ErrTooLarge = errors.New("the command is too large")
	// ErrOutcomeUnknown: the proposal was forwarded and may still be committed.
	ErrOutcomeUnknown = errors.New("the outcome is not known yet")
	// ErrStopped: the agent is stopping, or its storage failed.
	ErrStopped = errors.New("the agent is stopping")
	// ErrChangePending: an earlier membership change is not committed yet, or the
	// leader has not committed an entry of its own term yet (raft-dev 2015, "bug in
	// single-server membership changes").
	ErrChangePending = errors.New("an earlier membership change is not finished")
	// ErrBehind: the learner to promote lacks too much of the log.
	ErrBehind = errors.New("the learner is not caught up")
	// ErrNoQuorum: the leader hears no majority of the voters that would remain
	// after the change, so the cluster would stop.
	ErrNoQuorum = errors.New("the change would leave too few voters that are heard")
	// ErrBadChange: the change does not fit the current configuration.
	ErrBadChange = errors.New("the membership change does not fit the configuration")
)
