package queue

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// Adopt replaces the jobs by those in a backup. Its locks and pauses are of another time, so its jobs wait again.
// But a job that runs now stays with its worker.
func (a *App) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	a.mu.Lock()
	defer a.publish()
	running := a.jobs.inState(Running)
	lastID := a.jobs.lastID()
	wasTracked := a.isTracked()
	spans := a.jobs.removedSpans()
	before := a.jobs.fingerprints()
	if err := a.Inner.Adopt(data, taken, e); err != nil {
		return err
	}
	a.jobs = readTable(a.jobs.keys)
	if wasTracked {
		a.jobs.setTracked(e.Time)
		a.jobs.noteRemoved(spans, before)
		a.moveTimes(taken, e.Time)
	}
	if lastID > a.jobs.lastID() {
		a.jobs.setLastID(lastID)
	}
	for _, j := range slices.Concat(a.jobs.inState(Running), a.jobs.inState(Paused)) {
		j.Receipt = 0
		a.jobs.store(j.waiting())
	}
	for _, now := range running {
		j, there := a.jobs.job(now.Queue, now.ID)
		if there && bytes.Equal(j.Value, now.Value) { // another cluster has other jobs under the same IDs
			j.Progress = now.Progress
			a.jobs.store(j)
		}
	}
	return nil
}

// moveTimes gives each job the age that it had in the backup. A Deadline is on a clock that has gone on.
func (a *App) moveTimes(taken, now raft.Time) {
	for key := range a.jobs.fingerprints() {
		j, _ := a.jobs.job(key.queue, key.id)
		j.Since = minus(j.Since+now, taken)
		j.Due = 0
		if j.State == Scheduled {
			j.Due = j.Since + 1
		}
		a.jobs.keys.Set(jobKey(j.Queue, j.ID), j.encode())
	}
	a.jobs = readTable(a.jobs.keys)
}

// fingerprint tells a job from that of another cluster with the same ID.
type fingerprint struct {
	queue string
	id    uint64
	value uint32
}

func (t *table) fingerprints() map[fingerprint]bool {
	all := map[fingerprint]bool{}
	for name := range t.queues {
		for j := range t.from(name, 0) {
			all[fingerprint{name, j.ID, crc32.ChecksumIEEE(j.Value)}] = true
		}
	}
	return all
}

// span has the least and the greatest ID of the jobs that a restore has removed.
type span struct{ First, Last uint64 }

// maxSpans is the number beyond which the two oldest spans become one.
const maxSpans = 8

func (s span) with(o span) span {
	return span{min(cmp.Or(s.First, o.First), o.First), max(s.Last, o.Last)}
}

func (t *table) removedSpans() []span {
	stored := t.keys.Get(removedKey)
	spans := make([]span, len(stored)/binary.Size(span{}))
	_, _ = binary.Decode(stored, binary.BigEndian, spans) // the length fits
	return spans
}

// noteRemoved stores the spans of earlier restores, and that of the jobs which are no longer there.
func (t *table) noteRemoved(spans []span, before map[fingerprint]bool) {
	var removed span
	present := t.fingerprints()
	for j := range before {
		if !present[j] {
			removed = removed.with(span{j.id, j.id})
		}
	}
	if removed != (span{}) {
		spans = append(spans, removed)
	}
	if len(spans) > maxSpans {
		spans[1] = spans[1].with(spans[0])
		spans = spans[1:]
	}
	t.keys.Set(removedKey, appendFixed(nil, spans))
}

// MayBeRemoved reports whether a restore may have removed the job that a Put has stored under an ID.
func (a *App) MayBeRemoved(put Command, id uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j, there := a.jobs.job(put.Queue, id); there && bytes.Equal(j.Value, put.Value) {
		return false
	}
	return slices.ContainsFunc(a.jobs.removedSpans(), func(s span) bool { return s.First <= id && id <= s.Last })
}
