package outbox

import (
	"bytes"
	"maps"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// sweepJobs is the number of forwarded jobs at which a sweep is due. It bounds the memory of that transaction.
	sweepJobs = 4096
	// sweepDelay is how long a forwarded job may stay in the file. It is far less than the time in which a cluster
	// forgets an idempotency key, after which a restart would forward the job a second time.
	sweepDelay = 10 * time.Second
)

// Put is a job with what is known of its caller.
type Put struct {
	Job
	// User names the caller, and then the groups around it, as in fair.Claim.
	User []string
	// Repeatable means that the caller has chosen Job.Key, holds its Claim, and may repeat the put with it. The outbox
	// then remembers the key with Sum, which is a checksum that tells this put from a different put under the same key.
	Repeatable bool
	Sum        uint32
}

// pendingPut is a Put on its way to the card. The holder of Box.writing sets done and err.
type pendingPut struct {
	Put
	done bool
	err  error
}

// Add stores a put, and returns when it is durable. Puts that arrive during a commit share the next commit.
func (b *Box) Add(p Put) error {
	own := &pendingPut{Put: p}
	b.mu.Lock()
	b.pending = append(b.pending, own)
	b.mu.Unlock()

	b.writing.Lock()
	defer b.writing.Unlock()
	// The previous holder of writing may have stored this put together with its own.
	if !own.done {
		b.store(b.admitPending())
	}
	if own.err == nil {
		b.EndRefusal(p.Queue)
	}
	return own.err
}

// admitPending numbers the jobs of the pending puts that find room, and refuses the other puts. The caller holds
// writing.
func (b *Box) admitPending() (admitted []*pendingPut) {
	b.mu.Lock()
	defer b.mu.Unlock()
	// The work is done on a copy, because readers must not see jobs that are not durable.
	backlogs := maps.Clone(b.backlogs)
	for _, p := range b.pending {
		p.done = true
		if !admits(backlogs, &p.Put) {
			p.err = ErrFull
			b.refusal = Refusal{p.Queue, p.err}
			continue
		}
		bl := backlogOf(backlogs, p.Queue, p.User)
		p.Series = bl.series
		p.Number = bl.nextNumber()
		backlogs[p.Queue] = bl.with(p.Job)
		admitted = append(admitted, p)
	}
	b.pending = nil
	return admitted
}

// store commits the admitted puts, and only then adds them to the state in memory. The caller holds writing.
func (b *Box) store(admitted []*pendingPut) {
	if len(admitted) == 0 {
		return
	}
	var forgotten []digest
	err := b.commit(func(in buckets, backlogs map[string]Backlog) (err error) {
		for _, p := range admitted {
			backlogs[p.Queue] = backlogOf(backlogs, p.Queue, p.User).with(p.Job)
		}
		forgotten, err = writeJobs(in, admitted, b.lastKeyNumber)
		return err
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		for _, p := range admitted {
			p.err = err
		}
		if b.failure == nil {
			b.refusal = Refusal{admitted[0].Queue, err}
		}
		return
	}
	for _, p := range admitted {
		bl := backlogOf(b.backlogs, p.Queue, p.User)
		if bl.Jobs == 0 {
			// backlogOf may have drawn a different series than the one that is now stored in the jobs.
			bl.series = p.Series
			b.BacklogBegun.Wake()
		}
		b.backlogs[p.Queue] = bl.with(p.Job)
		if p.Repeatable {
			b.acceptedKeys[digestOf(p.Key)] = p.Sum
			b.lastKeyNumber++
		}
	}
	for _, key := range forgotten {
		delete(b.acceptedKeys, key)
	}
}

// writeJobs writes the jobs of the puts, and the keys of the repeatable ones. It returns the old keys that it has
// deleted to stay within maxAcceptedKeys.
func writeJobs(in buckets, puts []*pendingPut, lastKeyNumber uint64) (forgotten []digest, err error) {
	keys := in[keysBucket]
	for _, p := range puts {
		if err := put(in[jobsBucket], jobKey(p.Queue, p.Number), p.Job); err != nil {
			return nil, err
		}
		if !p.Repeatable {
			continue
		}
		lastKeyNumber++
		if err := put(keys, numberKey(lastKeyNumber), acceptedKey{digestOf(p.Key), p.Sum}); err != nil {
			return nil, err
		}
		if lastKeyNumber <= maxAcceptedKeys {
			continue
		}
		oldest := numberKey(lastKeyNumber - maxAcceptedKeys)
		var r acceptedKey
		// The oldest record may be missing, because a salvaged file has gaps.
		if decode(oldest, keys.Get(oldest), &r) == nil {
			forgotten = append(forgotten, r.Key)
		}
		if err := keys.Delete(oldest); err != nil {
			return nil, err
		}
	}
	return forgotten, nil
}

// commit makes a change durable, and removes the forwarded jobs from the file in the same transaction. change may be
// nil. It gets the buckets, and a copy of the backlogs from which the new bounds are written. The caller holds writing.
func (b *Box) commit(change func(buckets, map[string]Backlog) error) error {
	b.mu.Lock()
	backlogs := maps.Clone(b.backlogs)
	err := b.failure
	b.mu.Unlock()
	switch {
	case err != nil:
		return err
	case b.closed:
		return raft.ErrStopped
	}
	write := func(in buckets) error {
		for _, bl := range backlogs {
			if err := removeJobs(in, bl.Queue, bl.sweptUpTo, bl.goneUpTo); err != nil {
				return err
			}
		}
		after := maps.Clone(backlogs)
		if change != nil {
			if err := change(in, after); err != nil {
				return err
			}
		}
		return writeBounds(in[boundsBucket], after)
	}
	if db := b.db.Load(); db != nil {
		err = update(db, write)
	} else {
		err = b.create(write)
	}
	switch {
	case isCardFull(err):
		// bbolt has rolled back, so the file is sound and a later commit may succeed.
		return ErrCardFull
	case err != nil:
		return b.fail(err)
	}
	b.noteSwept(backlogs)
	return nil
}

// jobKeysBetween returns the keys of the stored jobs whose numbers are above after, up to last. It walks the file and
// not the numbers, because a salvaged file can have gaps of any width.
func jobKeysBetween(in buckets, queue string, after, last uint64) (keys [][]byte) {
	end := jobKey(queue, last)
	c := in[jobsBucket].Cursor()
	for at, _ := c.Seek(jobKey(queue, after+1)); at != nil && bytes.Compare(at, end) <= 0; at, _ = c.Next() {
		keys = append(keys, bytes.Clone(at))
	}
	return keys
}

func removeJobs(in buckets, queue string, after, last uint64) error {
	for _, at := range jobKeysBetween(in, queue, after, last) {
		if err := in[jobsBucket].Delete(at); err != nil {
			return err
		}
	}
	return nil
}

// noteSwept notes which forwarded jobs a commit has removed from the file. before has the backlogs as the commit saw
// them. Jobs that were forwarded during the commit are still in the file.
func (b *Box) noteSwept(before map[string]Backlog) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unsweptFrom = time.Time{}
	for name, bl := range b.backlogs {
		bl.sweptUpTo = before[name].goneUpTo
		b.backlogs[name] = bl
		switch {
		case bl.sweptUpTo == bl.last:
			delete(b.backlogs, name)
		case bl.sweptUpTo < bl.goneUpTo:
			b.unsweptFrom = time.Now()
		}
	}
}

// unswept counts the forwarded jobs that are still in the file, and reports whether they are worth a commit of their
// own. They are if there are many, if they have stayed for sweepDelay, or if no job is waiting.
func (b *Box) unswept() (jobs uint64, due bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := 0
	for _, bl := range b.backlogs {
		jobs += bl.goneUpTo - bl.sweptUpTo
		waiting += bl.Jobs
	}
	if jobs == 0 || b.failure != nil {
		return 0, false
	}
	overdue := jobs >= sweepJobs || time.Since(b.unsweptFrom) >= sweepDelay
	return jobs, overdue || waiting == 0
}

// Sweep removes the forwarded jobs from the file, unless that can wait for a later commit. It reports whether nothing
// is left to sweep.
func (b *Box) Sweep() (clean bool) {
	if jobs, due := b.unswept(); !due {
		return jobs == 0
	}
	b.writing.Lock()
	defer b.writing.Unlock()
	if jobs, _ := b.unswept(); jobs == 0 {
		return true
	}
	// The error is not returned: State shows a failure, and a full card may have room later.
	return b.commit(nil) == nil
}

// Drop removes all jobs of a queue, and returns their number. It also forgets their idempotency keys, because a
// repeated put would otherwise be confirmed although its job is gone.
func (b *Box) Drop(queue string) (int, error) {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	bl := b.backlogs[queue]
	b.mu.Unlock()
	if bl.Jobs == 0 {
		b.EndRefusal(queue)
		return 0, b.openErr
	}
	var keys map[digest]bool
	err := b.commit(func(in buckets, backlogs map[string]Backlog) error {
		delete(backlogs, queue)
		keys = idempotencyKeysOf(in, bl)
		if err := removeAcceptedKeys(in, keys); err != nil {
			return err
		}
		return removeJobs(in, queue, bl.goneUpTo, bl.last)
	})
	if err != nil {
		return 0, err
	}
	// EndRefusal must run after the backlog is gone, and after mu is unlocked.
	defer b.EndRefusal(queue)
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.acceptedKeys, func(key digest, _ uint32) bool { return keys[key] })
	dropped := b.backlogs[queue].Jobs
	delete(b.backlogs, queue)
	return dropped, nil
}

// idempotencyKeysOf returns the idempotency keys of the jobs that wait in a backlog.
func idempotencyKeysOf(in buckets, bl Backlog) map[digest]bool {
	keys := map[digest]bool{}
	for _, at := range jobKeysBetween(in, bl.Queue, bl.goneUpTo, bl.last) {
		if j, err := decodeJob(at, in[jobsBucket].Get(at)); err == nil {
			keys[digestOf(j.Key)] = true
		}
	}
	return keys
}

func removeAcceptedKeys(in buckets, keys map[digest]bool) error {
	// The keys are collected first, because a cursor may skip a record after a deletion.
	var recordKeys [][]byte
	c := in[keysBucket].Cursor()
	for at, value := c.First(); at != nil; at, value = c.Next() {
		var r acceptedKey
		if decode(at, value, &r) == nil && keys[r.Key] {
			recordKeys = append(recordKeys, bytes.Clone(at))
		}
	}
	for _, at := range recordKeys {
		if err := in[keysBucket].Delete(at); err != nil {
			return err
		}
	}
	return nil
}
