package queue

import (
	"encoding/binary"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// State is the state of a job. The numbers are stored.
type State uint8

// The states.
const (
	Waiting State = 1
	Running State = 2
	Paused  State = 3 // after a failed attempt
	Failed  State = 4 // set aside until a person retries or drops it
)

var stateNames = [...]string{Waiting: "waiting", Running: "running", Paused: "paused", Failed: "failed"}

func (s State) String() string { return stateNames[s] }

// ParseState is the reverse of State.String.
func ParseState(name string) (State, bool) {
	for s := Waiting; s <= Failed; s++ {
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
	Reason string // of the last failure
	Value  []byte // it shares memory with the state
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
	Due         raft.Time            // the end of the pause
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

func (j Job) pause() raft.Time { return firstPause << min(j.Failures, maxDoublings) }

// The key of a job is jobKeys, the name of its queue, a slash, and the ID in 8 bytes. Its value is jobVersion, the
// length of the reason in one byte, the Progress, the reason, and the value. Numbers are big-endian.
const (
	jobKeys    = "job/"
	jobVersion = 1
	idBytes    = 8
	// lastIDKey has the highest ID so far. A restore can bring IDs that are beyond the indexes of the log.
	lastIDKey = "last-job"
)

func queueKeys(queue string) string { return jobKeys + queue + "/" }

func jobKey(queue string, id uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(queueKeys(queue)), id))
}

func (j Job) encode() []byte {
	b := make([]byte, 0, 2+binary.Size(j.Progress)+len(j.Reason)+len(j.Value))
	b = append(b, jobVersion, byte(len(j.Reason)))
	b, err := binary.Append(b, binary.BigEndian, j.Progress)
	if err != nil {
		panic("queue: a struct of a fixed size did not encode: " + err.Error())
	}
	b = append(b, j.Reason...)
	return append(b, j.Value...)
}

// decodeJob reports false for a key that is no job, or is absent.
func decodeJob(key string, stored []byte) (Job, bool) {
	rest, isJob := strings.CutPrefix(key, jobKeys)
	queue, id, _ := strings.Cut(rest, "/")
	if !isJob || len(id) != idBytes {
		return Job{}, false
	}
	j := Job{Queue: queue, ID: binary.BigEndian.Uint64([]byte(id))}
	r := wire.Reader{Rest: stored}
	version := r.Byte()
	reasonBytes := int(r.Byte())
	if _, err := binary.Decode(r.Take(binary.Size(j.Progress)), binary.BigEndian, &j.Progress); err != nil {
		return Job{}, false
	}
	j.Reason = string(r.Take(reasonBytes))
	j.Value = r.Rest
	knownState := j.State >= Waiting && j.State <= Failed
	return j, !r.Failed && version == jobVersion && knownState
}
