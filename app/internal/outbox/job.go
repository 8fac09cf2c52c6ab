package outbox

import (
	"bytes"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// Job is a put that waits in the outbox. A batch is one Job, so that it stays all or nothing.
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

func (j Job) follows(before Job) bool {
	return j.Number == before.Number+1 && bytes.Equal(j.Series, before.Series)
}

func recordsOf(jobs []Job) ([]record, error) {
	records := make([]record, len(jobs))
	for i, j := range jobs {
		body, err := wire.Marshal(j)
		if err != nil {
			return nil, err
		}
		records[i] = record{count: j.count(), body: body}
	}
	return records, nil
}

func jobOf(queue string, r record) (j Job, err error) {
	err = wire.Unmarshal(r.body, &j)
	j.Queue = queue
	j.Position = r.last()
	return j, err
}
