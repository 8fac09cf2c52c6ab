package outbox

import (
	"bytes"
	"maps"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// sweepJobs bounds the memory of the transaction that removes forwarded jobs.
	sweepJobs = 4096
	// sweepDelay is far less than the time in which a cluster forgets the idempotency key of a forwarded job.
	sweepDelay = 10 * time.Second
)

// Put is a job with what is known of its caller.
type Put struct {
	Job
	Later []Job // of the same queue; they are kept with Job or not at all
	User  []string
	// Repeatable means that the caller knows Job.Key, and has claimed it. Sum then tells this put from others.
	Repeatable bool
	Sum        uint32
}

func (p *Put) jobs() []*Job {
	all := []*Job{&p.Job}
	for i := range p.Later {
		all = append(all, &p.Later[i])
	}
	return all
}

// addTo appends the jobs, which have their numbers, to their line.
func (p *Put) addTo(l Line) Line {
	for _, j := range p.jobs() {
		l = l.with(*j)
	}
	return l
}

// arrival is a Put on its way to the card. The holder of Box.writing sets err.
type arrival struct {
	Put
	done bool
	err  error
}

// Add returns when the job is durable. Puts that arrive during a commit share the next one.
func (b *Box) Add(p Put) error {
	own := &arrival{Put: p}
	b.mu.Lock()
	b.arrivals = append(b.arrivals, own)
	b.mu.Unlock()

	b.writing.Lock()
	defer b.writing.Unlock()
	if !own.done {
		b.store(b.admitArrivals())
	}
	if own.err == nil {
		b.FoundRoom(p.Queue)
	}
	return own.err
}

// admitArrivals numbers the jobs that find room. The caller holds writing.
func (b *Box) admitArrivals() (admitted []*arrival) {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines := maps.Clone(b.lines)
	for _, a := range b.arrivals {
		a.done = true
		if !admits(lines, &a.Put) {
			a.err = ErrFull
			b.refusal = Refusal{a.Queue, a.err}
			continue
		}
		l := lineOf(lines, a.Queue, a.User)
		first := l.nextNumber()
		for i, j := range a.jobs() {
			j.Series = l.series
			j.Number = first + uint64(i)
		}
		lines[a.Queue] = a.addTo(l)
		admitted = append(admitted, a)
	}
	b.arrivals = nil
	return admitted
}

// store is for a caller that holds writing.
func (b *Box) store(admitted []*arrival) {
	if len(admitted) == 0 {
		return
	}
	var forgotten []digest
	err := b.commit(func(in buckets, lines map[string]Line) (err error) {
		for _, a := range admitted {
			lines[a.Queue] = a.addTo(lineOf(lines, a.Queue, a.User))
		}
		forgotten, err = writeJobs(in, admitted, b.lastReceipt)
		return err
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		for _, a := range admitted {
			a.err = err
		}
		if b.failure == nil {
			b.refusal = Refusal{admitted[0].Queue, err}
		}
		return
	}
	for _, a := range admitted {
		l := lineOf(b.lines, a.Queue, a.User)
		if l.Jobs == 0 {
			l.series = a.Series
			b.Begun.Wake()
		}
		b.lines[a.Queue] = a.addTo(l)
		if a.Repeatable {
			b.receipts[digestOf(a.Key)] = a.Sum
			b.lastReceipt++
		}
	}
	for _, key := range forgotten {
		delete(b.receipts, key)
	}
}

// writeJobs returns the keys whose receipts have made way.
func writeJobs(in buckets, jobs []*arrival, lastReceipt uint64) (forgotten []digest, err error) {
	keys := in[keysBucket]
	for _, a := range jobs {
		for _, j := range a.jobs() {
			if err := put(in[jobsBucket], jobKey(j.Queue, j.Number), *j); err != nil {
				return nil, err
			}
		}
		if !a.Repeatable {
			continue
		}
		lastReceipt++
		if err := put(keys, numberKey(lastReceipt), receipt{digestOf(a.Key), a.Sum}); err != nil {
			return nil, err
		}
		if lastReceipt <= maxReceipts {
			continue
		}
		oldest := numberKey(lastReceipt - maxReceipts)
		var r receipt
		if decode(oldest, keys.Get(oldest), &r) == nil { // a salvaged file has gaps
			forgotten = append(forgotten, r.Key)
		}
		if err := keys.Delete(oldest); err != nil {
			return nil, err
		}
	}
	return forgotten, nil
}

// commit makes a change durable, which may be nil, and also removes the forwarded jobs. The change is made to the
// buckets, and to a copy of the lines. The caller holds writing.
func (b *Box) commit(change func(buckets, map[string]Line) error) error {
	b.mu.Lock()
	lines := maps.Clone(b.lines)
	err := b.failure
	b.mu.Unlock()
	switch {
	case err != nil:
		return err
	case b.closed:
		return raft.ErrStopped
	}
	write := func(in buckets) error {
		for _, l := range lines {
			if err := removeJobs(in, l.Queue, l.swept, l.gone); err != nil {
				return err
			}
		}
		after := maps.Clone(lines)
		if change != nil {
			if err := change(in, after); err != nil {
				return err
			}
		}
		return writeBounds(in[linesBucket], after)
	}
	if db := b.db.Load(); db != nil {
		err = update(db, write)
	} else {
		err = b.create(write)
	}
	switch {
	case isCardFull(err):
		return ErrCardFull
	case err != nil:
		return b.fail(err)
	}
	b.noteSwept(lines)
	return nil
}

// placesOf returns the keys of the jobs in a range of numbers, where a salvaged file has gaps of any width.
func placesOf(in buckets, queue string, after, last uint64) (places [][]byte) {
	end := jobKey(queue, last)
	c := in[jobsBucket].Cursor()
	for at, _ := c.Seek(jobKey(queue, after+1)); at != nil && bytes.Compare(at, end) <= 0; at, _ = c.Next() {
		places = append(places, bytes.Clone(at))
	}
	return places
}

func removeJobs(in buckets, queue string, after, last uint64) error {
	for _, at := range placesOf(in, queue, after, last) {
		if err := in[jobsBucket].Delete(at); err != nil {
			return err
		}
	}
	return nil
}

// noteSwept gets the lines as they were before the commit.
func (b *Box) noteSwept(before map[string]Line) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unsweptFrom = time.Time{}
	for name, l := range b.lines {
		l.swept = before[name].gone
		b.lines[name] = l
		switch {
		case l.swept == l.last:
			delete(b.lines, name)
		case l.swept < l.gone:
			b.unsweptFrom = time.Now()
		}
	}
}

// unswept counts the forwarded jobs in the file, and tells whether they are worth a commit of their own.
func (b *Box) unswept() (jobs uint64, due bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := 0
	for _, l := range b.lines {
		jobs += l.gone - l.swept
		waiting += l.Jobs
	}
	if jobs == 0 || b.failure != nil {
		return 0, false
	}
	overdue := jobs >= sweepJobs || time.Since(b.unsweptFrom) >= sweepDelay
	return jobs, overdue || waiting == 0
}

// Sweep removes the forwarded jobs from the file, unless that can wait for a later commit. It reports whether none is left.
func (b *Box) Sweep() (clean bool) {
	if jobs, due := b.unswept(); !due {
		return jobs == 0
	}
	b.writing.Lock()
	defer b.writing.Unlock()
	if jobs, _ := b.unswept(); jobs == 0 {
		return true
	}
	return b.commit(nil) == nil // State shows a failure, and a full card may have room later
}

// Drop removes all jobs of a queue with their receipts, and returns their number.
func (b *Box) Drop(queue string) (int, error) {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	l := b.lines[queue]
	b.mu.Unlock()
	if l.Jobs == 0 {
		b.FoundRoom(queue)
		return 0, b.unread
	}
	var keys map[digest]bool
	err := b.commit(func(in buckets, lines map[string]Line) error {
		delete(lines, queue)
		keys = keysOf(in, l)
		if err := removeReceipts(in, keys); err != nil {
			return err
		}
		return removeJobs(in, queue, l.gone, l.last)
	})
	if err != nil {
		return 0, err
	}
	defer b.FoundRoom(queue) // once the line is gone
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.receipts, func(key digest, _ uint32) bool { return keys[key] })
	dropped := b.lines[queue].Jobs
	delete(b.lines, queue)
	return dropped, nil
}

// keysOf returns the idempotency keys of the jobs that wait in a line.
func keysOf(in buckets, l Line) map[digest]bool {
	keys := map[digest]bool{}
	for _, at := range placesOf(in, l.Queue, l.gone, l.last) {
		if j, err := decodeJob(at, in[jobsBucket].Get(at)); err == nil {
			keys[digestOf(j.Key)] = true
		}
	}
	return keys
}

func removeReceipts(in buckets, keys map[digest]bool) error {
	var places [][]byte // a cursor may skip a record after a deletion
	c := in[keysBucket].Cursor()
	for at, value := c.First(); at != nil; at, value = c.Next() {
		var r receipt
		if decode(at, value, &r) == nil && keys[r.Key] {
			places = append(places, bytes.Clone(at))
		}
	}
	for _, at := range places {
		if err := in[keysBucket].Delete(at); err != nil {
			return err
		}
	}
	return nil
}
