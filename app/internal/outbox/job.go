package outbox

import (
	"bytes"
	"errors"
	"iter"

	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// recordOverhead is about what a record has beside the value of its job.
const recordOverhead = 128

var errBadBatch = errors.New("a batch cannot be decoded")

// Job is a put that waits in the outbox. A batch is one Job, so that it reaches the cluster as a whole.
type Job struct {
	Queue string `cbor:"-"`
	// Position is the position of the last job of the put in its backlog. Read sets it.
	Position uint64 `cbor:"-"`

	// Command is the encoded queue.Command of the put.
	Command []byte `cbor:"1,keyasint"`
	// Series is random, and changes with each new backlog and each start of the agent. It is part of the job's
	// idempotency key, so a file that was copied or set back never gives a new job the key of another job. Add sets it.
	Series []byte `cbor:"2,keyasint"`
	// Key is the idempotency key under which the cluster may have got this job directly.
	Key []byte `cbor:"3,keyasint,omitempty"`
	// Proposed means that a proposal with Key may still be under way.
	Proposed bool `cbor:"4,keyasint,omitempty"`
	// More is the number of jobs that Command puts after the first.
	More int `cbor:"5,keyasint,omitempty"`
	// Number counts the puts of the Series, and is the other part of the job's idempotency key. Add sets it.
	Number uint64 `cbor:"6,keyasint,omitempty"`
	// Repeatable means that the caller has chosen Key, holds its Claim, and may repeat the put with it. The outbox then
	// remembers the key with Sum, which is a checksum that tells this put from a different put under the same key.
	Repeatable bool   `cbor:"7,keyasint,omitempty"`
	Sum        uint32 `cbor:"8,keyasint,omitempty"`
}

func (j Job) count() int { return 1 + j.More }

func (j Job) size() int { return len(j.Command) + j.count()*recordOverhead }

func (j Job) isSamePut(other Job) bool {
	return j.Number == other.Number && bytes.Equal(j.Series, other.Series)
}

func (j Job) follows(before Job) bool {
	return j.Number == before.Number+1 && bytes.Equal(j.Series, before.Series)
}

// storedJob is the body of a record. Each job of a batch has a record of its own, so that damage to one spares the
// others. Its Command then lacks the values, and only the first record has the fields of the caller's key.
type storedJob struct {
	Job
	Value []byte `cbor:"9,keyasint,omitempty"`
}

func (j Job) split() ([]storedJob, error) {
	if j.More == 0 {
		return []storedJob{{Job: j}}, nil
	}
	put, ok := queue.Decode(j.Command)
	if !ok || len(put.More) != j.More {
		return nil, errBadBatch
	}
	values := put.Values()
	put.Value = nil
	put.More = nil
	var err error
	j.Command, err = put.Encode()
	parts := make([]storedJob, len(values))
	for i, value := range values {
		parts[i] = storedJob{j, value}
		j = j.withoutKey()
	}
	return parts, err
}

func (j Job) withoutKey() Job {
	return Job{Queue: j.Queue, Position: j.Position, Command: j.Command, Series: j.Series, More: j.More, Number: j.Number}
}

// join is the reverse of split. What is left of a damaged batch loses its key, because a repetition of the whole put
// must not count as stored.
func join(parts []storedJob) (j Job, err error) {
	j = parts[0].Job
	j.Position = parts[len(parts)-1].Position
	if j.More == 0 {
		return j, nil
	}
	if len(parts) < j.count() {
		j = j.withoutKey()
		j.More = len(parts) - 1
	}
	put, ok := queue.Decode(j.Command)
	if !ok {
		return Job{}, errBadBatch
	}
	put.Value = parts[0].Value
	for _, part := range parts[1:] {
		put.More = append(put.More, part.Value)
	}
	j.Command, err = put.Encode()
	return j, err
}

func recordsOf(jobs []Job) (records []record, err error) {
	for _, j := range jobs {
		parts, err := j.split()
		if err != nil {
			return nil, err
		}
		for _, part := range parts {
			body, err := wire.Marshal(part)
			if err != nil {
				return nil, err
			}
			records = append(records, record{body: body})
		}
	}
	return records, nil
}

// jobsIn yields the puts in a segment. It leaves out a batch that lacks jobs although no byte is damaged, because a
// power cut has then torn its write, and its put was never confirmed.
func jobsIn(queue string, found content) iter.Seq2[Job, error] {
	return func(yield func(Job, error) bool) {
		var parts []storedJob
		endPut := func() bool {
			isTorn := len(parts) == 0 || (len(parts) < parts[0].count() && found.spoiledBytes == 0)
			return isTorn || yield(join(parts))
		}
		for _, r := range found.records {
			var part storedJob
			if err := wire.Unmarshal(r.body, &part); err != nil {
				yield(Job{}, err)
				return
			}
			part.Queue = queue
			part.Position = r.position
			if len(parts) > 0 && !part.isSamePut(parts[0].Job) {
				if !endPut() {
					return
				}
				parts = parts[:0]
			}
			parts = append(parts, part)
		}
		endPut()
	}
}
