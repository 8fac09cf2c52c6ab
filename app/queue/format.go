package queue

import (
	"encoding/binary"
	"slices"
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
	return string(binary.BigEndian.AppendUint64([]byte(prefix+queue+"/"), number))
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

// header returns the fields of a fixed size that a version stores, or nil for an unknown version.
func (j *Job) header(version byte) []any {
	switch version {
	case withoutTerms:
		return []any{&j.Progress}
	case withSince:
		return []any{&j.Progress, &j.Ordered, &j.Since}
	case withDeadline:
		return []any{&j.Progress, &j.Ordered, &j.Since, &j.Within, &j.Deadline}
	case withIndex:
		return []any{&j.Progress, &j.Since, &j.Index}
	}
	return nil
}

func (j Job) encode() []byte {
	head := []byte{j.version(), byte(len(j.Reason))}
	for _, field := range j.header(j.version()) {
		head = appendFixed(head, field)
	}
	return slices.Concat(head, []byte(j.Reason), j.Value)
}

// decodeJob decodes a stored job. It reports false if the key is not that of a job, or the value is absent or invalid.
func decodeJob(key string, stored []byte) (Job, bool) {
	queue, id, isJob := splitKey(jobKeys, key)
	if !isJob {
		return Job{}, false
	}
	j := Job{Queue: queue, ID: id}
	r := wire.Reader{Rest: stored}
	version := r.Byte()
	reasonBytes := int(r.Byte())
	for _, field := range j.header(version) {
		if _, err := binary.Decode(r.Take(binary.Size(field)), binary.BigEndian, field); err != nil {
			return Job{}, false
		}
	}
	j.hasTerms = version != withoutTerms
	j.Reason = string(r.Take(reasonBytes))
	j.Value = r.Rest
	knownState := j.State >= Waiting && j.State <= Scheduled
	return j, !r.Failed && knownState
}
