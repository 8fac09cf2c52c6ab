package queue

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// Adopt replaces all jobs by the jobs of a backup that was made at the cluster time taken. A job that is running or
// paused in the backup waits again, because the locks and pauses of that time mean nothing now. A job that is running
// now and is also in the backup stays with its worker, so that no second worker gets it. The subscriptions
// are those of the backup, and each begins again at its first command.
func (a *App) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	a.mu.Lock()
	defer a.notifyAndUnlock()
	// Inner.Adopt replaces the private keys too, so everything that must outlast the restore is read first.
	running := a.jobs.inState(Running)
	lastID := a.jobs.lastID()
	hadWorkerRules := a.hasWorkerRules()
	ranges := a.jobs.removedRanges()
	before := a.jobs.fingerprints()
	if err := a.Inner.Adopt(data, taken, e); err != nil {
		return err
	}
	a.jobs = readJobTable(a.jobs.keys)
	// The level of the cluster does not go back, even if the backup is older than lock.LevelWorkers.
	if hadWorkerRules {
		a.jobs.setWorkerRulesSince(e.Time)
		a.jobs.noteRemoved(ranges, before)
		a.moveTimes(taken, e.Time)
	}
	// IDs must not be used twice, or a late report could hit a new job.
	if lastID > a.jobs.lastID() {
		a.jobs.setLastID(lastID)
	}
	for _, j := range slices.Concat(a.jobs.inState(Running), a.jobs.inState(Paused)) {
		// Without its receipt, the job ignores late reports on the attempt in the backup.
		j.Receipt = 0
		a.jobs.store(j.waitingWithDue())
	}
	for _, now := range running {
		if a.jobs.queues[now.Queue].commands > 0 {
			a.resumeAtFront(now, e.Index)
			continue
		}
		j, there := a.jobs.job(now.Queue, now.ID)
		// The backup of another cluster can have a different job under the same ID, so the values are compared.
		if there && bytes.Equal(j.Value, now.Value) {
			j.Progress = now.Progress
			a.jobs.store(j)
		}
	}
	return nil
}

// moveTimes gives each job the age that it had in the backup, and a scheduled job the delay that it had left. Deadlines
// stay as they are, because their clocks have kept running.
func (a *App) moveTimes(taken, now raft.Time) {
	for key := range a.jobs.fingerprints() {
		j, _ := a.jobs.job(key.queue, key.id)
		j.Since = subOrZero(j.Since+now, taken)
		j.Due = 0
		if j.State == Scheduled {
			j.Due = j.Since + 1
		}
		a.jobs.keys.Set(jobKey(j.Queue, j.ID), j.encode())
	}
	a.jobs = readJobTable(a.jobs.keys)
}

// fingerprint identifies a job across clusters. The ID alone does not, because each cluster counts its own IDs.
type fingerprint struct {
	queue string
	id    uint64
	value uint32
}

func (t *jobTable) fingerprints() map[fingerprint]bool {
	all := map[fingerprint]bool{}
	for name := range t.queues {
		for j := range t.from(name, 0) {
			all[fingerprint{name, j.ID, crc32.ChecksumIEEE(j.Value)}] = true
		}
	}
	return all
}

// idRange has the least and the greatest ID of the jobs that a restore has removed. The zero value is empty.
type idRange struct{ First, Last uint64 }

// maxRemovedRanges limits the stored ranges. Beyond the limit the two oldest ranges are merged, which can only widen
// the answer of MayBeRemoved.
const maxRemovedRanges = 8

func (s idRange) with(o idRange) idRange {
	return idRange{min(cmp.Or(s.First, o.First), o.First), max(s.Last, o.Last)}
}

func (t *jobTable) removedRanges() []idRange {
	stored := t.keys.Get(removedKey)
	ranges := make([]idRange, len(stored)/binary.Size(idRange{}))
	// Decode cannot fail, because the slice was sized from the bytes.
	_, _ = binary.Decode(stored, binary.BigEndian, ranges)
	return ranges
}

// noteRemoved stores the ranges of earlier restores, and adds a range for the jobs that this restore has removed.
func (t *jobTable) noteRemoved(ranges []idRange, before map[fingerprint]bool) {
	var removed idRange
	present := t.fingerprints()
	for j := range before {
		if !present[j] {
			removed = removed.with(idRange{j.id, j.id})
		}
	}
	if removed != (idRange{}) {
		ranges = append(ranges, removed)
	}
	if len(ranges) > maxRemovedRanges {
		ranges[1] = ranges[1].with(ranges[0])
		ranges = ranges[1:]
	}
	t.keys.Set(removedKey, appendFixed(nil, ranges))
}

// MayBeRemoved reports whether a restore may have removed the job that a Put has stored under an ID. A repetition of
// that Put must then be refused, because its stored answer would promise a job that no longer exists.
func (a *App) MayBeRemoved(put Command, id uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j, there := a.jobs.job(put.Queue, id); there && bytes.Equal(j.Value, put.Value) {
		return false
	}
	return slices.ContainsFunc(a.jobs.removedRanges(), func(s idRange) bool { return s.First <= id && id <= s.Last })
}
