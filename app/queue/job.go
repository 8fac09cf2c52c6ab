package queue

import (
	"strings"

	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

// State is the state of a job. The numbers are stored.
type State uint8

// The states.
const (
	Waiting   State = 1
	Running   State = 2
	Paused    State = 3 // after a failed attempt
	Failed    State = 4 // set aside until a person retries or drops it
	Scheduled State = 5 // put for a later time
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

// freeReturns is how often a job is given back before that counts as a failure. A job that reboots its device, or
// has its worker cancelled, would otherwise stay first in its queue for ever.
const freeReturns = 10

// Job is one job of a queue.
type Job struct {
	Queue string
	ID    uint64
	Progress
	Terms
	Reason string // of the last failure
	Value  []byte // it shares memory with the state
}

// Terms is what a put has asked for, from lock.LevelWorkers on.
type Terms struct {
	Since    raft.Time   // the cluster time of the put, or the one for which the job was scheduled
	Within   raft.Time   // no attempt begins later than this after Since; 0: no limit
	Deadline stamp.Stamp // the end of Within, on a clock that loses no time
	Ordered  bool

	stored bool // false for a job from before that level, which has no room for its Terms
}

// Progress is stored in a fixed size, so that a job goes through its states in a full state, too.
type Progress struct {
	State       State
	Attempts    uint32 // how often the job was handed out
	Failures    uint16 // since the put or the last retry
	MaxFailures uint16
	Returns     uint8                // since the put or the last retry, up to freeReturns
	Token       raft.Index           // of the last worker's lock
	Receipt     raft.Index           // of the last attempt
	Due         raft.Time            // the end of the pause, or of the time as Scheduled
	Worker      [raft.NodeIDLen]byte // the device of the last attempt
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

func (j Job) waiting() Job {
	j.State = Waiting
	return j
}

// requeued returns the job in its old place, for any worker. A job that waits after a pause keeps its Due instead.
func (j Job) requeued() Job {
	j.Due = 0
	return j.waiting()
}

// failed returns the job after a failed attempt. next is its state if attempts are left.
func (j Job) failed(next State, reason string) Job {
	j.State = next
	j.Reason = reason
	j.Failures++
	if j.Failures >= j.MaxFailures {
		j.State = Failed
	}
	return j
}

// isLate reports whether cluster time proves that the deadline has passed, or an agent has set the job aside for it.
func (j Job) isLate(now raft.Time) bool {
	hasExpired := j.State == Failed && j.Failures < j.MaxFailures
	return j.Within != 0 && (hasExpired || j.Since+j.Within <= now)
}

func (j Job) pause() raft.Time { return firstPause << min(j.Failures, maxDoublings) }
