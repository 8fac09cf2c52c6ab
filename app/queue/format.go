package queue

import (
	"encoding/binary"
	"strings"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// The key of a job consists of jobKeys, the name of its queue, a slash, and the ID in 8 bytes. The stored value has a
// version, the length of the reason in one byte, the Progress, the Terms of that version, the reason, and the job's
// value. Numbers are big-endian, so the keys of a queue sort by ID.
const (
	jobKeys = "job/"
	idBytes = 8

	// The version withoutTerms stores no Terms.
	withoutTerms = 1
	// The version withSince stores Ordered and Since.
	withSince = 2
	// The version withDeadline also stores Within and Deadline.
	withDeadline = 3
	// The version withIndex is for commands, and stores Since and Index.
	withIndex = 4
)

const (
	// lastIDKey has the highest ID so far. A batch or a restore can use IDs beyond the indexes of the log.
	lastIDKey = "last-job"
	// workerRulesKey has the cluster time at which lock.LevelWorkers was reached. Jobs from before that level count
	// their age from then.
	workerRulesKey = "tracked-since"
	// removedKey has the ranges of IDs that restores have removed.
	removedKey = "removed-jobs"
	// subscriptionsKey has the names of the subscribed queues, with spaces between them.
	subscriptionsKey = "subscriptions"
	// workerKeys is followed by a queue and a token, as in the key of a job. The value is a workerRecord.
	workerKeys = "worker/"
)

func queueKeys(queue string) string { return jobKeys + queue + "/" }

func jobKey(queue string, id uint64) string { return numberedKey(jobKeys, queue, id) }

func numberedKey(prefix, queue string, number uint64) string {
	var digits [idBytes]byte
	binary.BigEndian.PutUint64(digits[:], number)
	return prefix + queue + "/" + string(digits[:])
}

func splitKey(prefix, key string) (queue string, number uint64, ok bool) {
	rest, hasPrefix := strings.CutPrefix(key, prefix)
	queue, digits, _ := strings.Cut(rest, "/")
	if !hasPrefix || len(digits) != idBytes {
		return "", 0, false
	}
	return queue, binary.BigEndian.Uint64([]byte(digits)), true
}

func appendFixed(b []byte, value any) []byte {
	b, err := binary.Append(b, binary.BigEndian, value)
	if err != nil {
		panic("queue: a value of a fixed size did not encode: " + err.Error())
	}
	return b
}

func (t *Terms) version() byte {
	switch {
	case !t.hasTerms:
		return withoutTerms
	case t.Index != 0:
		return withIndex
	case t.Within == 0:
		return withSince
	}
	return withDeadline
}

// header passes the fields of a fixed size that a version stores, in their order. It reports false for an unknown version.
func (j *Job) header(c *fieldCodec, version byte) bool {
	c.u8((*uint8)(&j.State))
	c.u32(&j.Attempts)
	c.u16(&j.Failures)
	c.u16(&j.MaxFailures)
	c.u8(&j.Returns)
	c.u64((*uint64)(&j.Token))
	c.u64((*uint64)(&j.Receipt))
	c.u64((*uint64)(&j.Due))
	c.raw(j.Worker[:])
	switch version {
	case withoutTerms:
	case withSince, withDeadline:
		c.flag(&j.Ordered)
		c.u64((*uint64)(&j.Since))
		if version == withDeadline {
			c.u64((*uint64)(&j.Within))
			c.u64((*uint64)(&j.Deadline.Clock))
			c.u64((*uint64)(&j.Deadline.Time))
		}
	case withIndex:
		c.u64((*uint64)(&j.Since))
		c.u64((*uint64)(&j.Index))
	default:
		return false
	}
	return true
}

func (j Job) encode() []byte {
	var c fieldCodec
	j.header(&c, j.version())
	stored := make([]byte, 0, 2+c.at+len(j.Reason)+len(j.Value))
	stored = append(append(stored, j.version(), byte(len(j.Reason))), c.buffer[:c.at]...)
	return append(append(stored, j.Reason...), j.Value...)
}

// decodeJob decodes a stored job. It reports false if the key is not that of a job, or the value is absent or invalid.
func decodeJob(key string, stored []byte) (Job, bool) {
	queue, id, isJob := splitKey(jobKeys, key)
	if !isJob || len(stored) == 0 {
		return Job{}, false
	}
	j := Job{Queue: queue, ID: id}
	r := wire.Reader{Rest: stored}
	version := r.Byte()
	reasonBytes := int(r.Byte())
	c := fieldCodec{reading: true}
	copy(c.buffer[:], r.Rest)
	knownVersion := j.header(&c, version)
	r.Take(c.at)
	j.hasTerms = version != withoutTerms
	j.Reason = string(r.Take(reasonBytes))
	j.Value = r.Rest
	knownState := j.State >= Waiting && j.State <= Scheduled
	return j, !r.Failed && knownVersion && knownState
}
