package queue

import (
	"strings"

	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

// State is the state of a job. The numbers are stored.
type State uint8

// The package comment shows how a job moves between these states.
const (
	Waiting State = 1
	Running State = 2
	// Paused means that the job waits out the pause after a failed attempt.
	Paused State = 3
	// Failed means that the job is set aside until a person retries or drops it.
	Failed State = 4
	// Scheduled means that the job was put for a later time.
	Scheduled State = 5
)

var stateNames = [...]string{Waiting: "waiting", Running: "running", Paused: "paused", Failed: "failed", Scheduled: "scheduled"}

func (s State) String() string { return stateNames[s] }

// ParseState is the reverse of State.String.
func ParseState(name string) (State, bool) {
	for s := Waiting; s <= Scheduled; s++ {
		if s.String() == name {
			return s, true
		}
	}
	return 0, false
}

// The pause after a failure doubles from firstPause up to 256 s. It is in milliseconds of cluster time.
const (
	firstPause   = raft.Time(1000)
	maxDoublings = 8
)

// freeReturns is how often a job may go back to its queue unfinished before it gets a pause. A job that reboots its
// device, or gets its worker cancelled, would otherwise stay first in its queue for ever.
const freeReturns = 10

// Job is one job of a queue.
type Job struct {
	Queue string
	ID    uint64
	Progress
	Terms
	// Reason explains the last failure.
	Reason string
	// Value shares its memory with the state, so the caller must not change it.
	Value []byte
}

// Terms is what a put has asked for, from lock.LevelWorkers on.
type Terms struct {
	// Since is the cluster time of the put, or the time for which the job was scheduled.
	Since raft.Time
	// Within is the time after Since in which an attempt must begin. The value 0 sets no deadline.
	Within raft.Time
	// Deadline is the end of Within on an uptime clock, which unlike cluster time also runs during outages.
	Deadline stamp.Stamp
	// Ordered makes all later jobs wait until this job is done or set aside.
	Ordered bool
	// Index is the index of the command that a subscription has made this job of, or 0 for the job of a put.
	Index raft.Index

	// hasTerms is false for a job from before lock.LevelWorkers. Such a job never gets Terms, because the state may
	// have no room for them.
	hasTerms bool
}

// Progress is the part of a job that changes. It is stored in a fixed size, so that a job can be worked on and finished
// while the state is full.
type Progress struct {
	State State
	// Attempts counts how often the job was handed out. It is not the limit in Command.Attempts, which becomes
	// MaxFailures. Nothing resets it.
	Attempts uint32
	// Failures counts the failures that were blamed on the job. The job is set aside at MaxFailures. A Retry resets it.
	// A command has no MaxFailures, and keeps its Failures until it is gone.
	Failures    uint16
	MaxFailures uint16
	// Returns counts how often the job went back unfinished and without a failure, up to freeReturns. A Retry resets
	// it. For a command it also counts the batches that were not done: see inPartsAt.
	Returns uint8
	// Token is that of the lock under which the job was last taken. It stays after the attempt.
	Token raft.Index
	// Receipt is the index of the entry that began the last attempt. It stays after the attempt, so that a late Done
	// still counts. A restore clears it.
	Receipt raft.Index
	// Due is the cluster time at which a paused or scheduled job starts to wait. A job keeps the end of its pause while
	// it waits, which marks it as a retry. From lock.LevelWorkers on, any other way back to Waiting clears Due.
	Due raft.Time
	// Worker is the ID of the device of the last attempt.
	Worker [raft.NodeIDLen]byte
}

// Device returns the device of the last attempt, or "".
func (p *Progress) Device() raft.NodeID {
	return raft.NodeID(strings.TrimRight(string(p.Worker[:]), "\x00"))
}

func (j Job) taken(device raft.NodeID, token, receipt raft.Index) Job {
	j.State = Running
	j.Attempts++
	j.Token = token
	j.Receipt = receipt
	copy(j.Worker[:], device)
	return j
}

func (j Job) waitingWithDue() Job {
	j.State = Waiting
	return j
}

// waitingAfresh returns the job as waiting, and no longer marked as a retry, so that any worker may take it.
func (j Job) waitingAfresh() Job {
	j.Due = 0
	return j.waitingWithDue()
}

// failed returns the job with one more failure. Its state is next if attempts are left, and Failed otherwise.
func (j Job) failed(next State, reason string) Job {
	j.State = next
	j.Reason = reason
	j.Failures++
	if j.Failures >= j.MaxFailures {
		j.State = Failed
	}
	return j
}

// isLate reports whether cluster time proves that the deadline has passed, or the job was set aside for its deadline.
func (j Job) isLate(now raft.Time) bool {
	// A job that is set aside with attempts left can only have missed its deadline.
	hasExpired := j.State == Failed && j.Failures < j.MaxFailures
	return j.Within != 0 && (hasExpired || j.Since+j.Within <= now)
}

func (j Job) pauseLength() raft.Time { return firstPause << min(j.Failures, maxDoublings) }
