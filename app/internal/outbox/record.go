package outbox

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	version = 1
	// batchVersion marks a Job with More. The two versions differ in nothing else.
	batchVersion = 2

	jobsBucket = "jobs"
	keysBucket = "keys"
	// The stored name of the bucket of bounds is part of the format.
	boundsBucket = "lines"
	numberBytes  = 8
	// jobOverhead is about the number of bytes that the file needs for a job, beside its queue's name, its command and
	// its key.
	jobOverhead = 64
)

var (
	errChecksum = errors.New("a record is damaged")
	errVersion  = errors.New("a later release of edgeraft has written it")
)

// Job is a put that waits in the outbox. A batch is one Job, so that it stays all or nothing.
type Job struct {
	Queue string `cbor:"-"`
	// Number is the position of the job in its backlog. Add sets it.
	Number uint64 `cbor:"-"`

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
}

func (j Job) count() int { return 1 + j.More }

func (j Job) cost() int { return j.count()*jobOverhead + len(j.Queue) + len(j.Command) + len(j.Key) }

func (j Job) follows(before Job) bool {
	return j.Number == before.Number+1 && bytes.Equal(j.Series, before.Series)
}

type digest [sha256.Size / 2]byte

func digestOf(key []byte) digest {
	sum := sha256.Sum256(key)
	return digest(sum[:len(digest{})])
}

// acceptedKey records that a put with a caller's idempotency key was stored. The record outlasts its job, because the
// cluster does not learn the keys of the jobs in a group, and so could not recognise a repetition.
type acceptedKey struct {
	Key digest `cbor:"1,keyasint"`
	Sum uint32 `cbor:"2,keyasint"`
}

func numberKey(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func jobKey(queue string, n uint64) []byte { return append([]byte(queue+"\x00"), numberKey(n)...) }

func checksum(key, body []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, body)
}

func encode(key []byte, v any) ([]byte, error) {
	body, err := wire.Marshal(v)
	if err != nil {
		return nil, err
	}
	body = append([]byte{version}, body...)
	if j, isJob := v.(Job); isJob && j.More > 0 {
		body[0] = batchVersion
	}
	return binary.BigEndian.AppendUint32(body, checksum(key, body)), nil
}

func decode(key, value []byte, v any) error {
	end := len(value) - crc32.Size
	if end < 1 || binary.BigEndian.Uint32(value[end:]) != checksum(key, value[:end]) {
		return errChecksum
	}
	if value[0] != version && value[0] != batchVersion {
		return errVersion
	}
	// The bytes are copied, because value may lie in bbolt's memory map.
	return wire.Unmarshal(bytes.Clone(value[1:end]), v)
}

func decodeJob(key, value []byte) (j Job, err error) {
	if err := decode(key, value, &j); err != nil {
		return Job{}, err
	}
	queue, number, _ := bytes.Cut(key, []byte{0})
	if len(number) != numberBytes {
		return Job{}, errChecksum
	}
	j.Queue = string(queue)
	j.Number = binary.BigEndian.Uint64(number)
	return j, nil
}
