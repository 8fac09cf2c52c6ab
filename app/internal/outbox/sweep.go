package outbox

import (
	"maps"
	"slices"
	"time"
)

const (
	// sweepJobs is the number of forwarded jobs at which a sweep is due. It bounds what a power cut can make arrive twice.
	sweepJobs = 4096
	// sweepDelay is how long the card may lack the news of a forwarded job. It is far less than the time in which a
	// cluster forgets an idempotency key, after which a restart would forward the job a second time.
	sweepDelay = 10 * time.Second
)

// unswept returns the backlogs of which the card has forwarded jobs, and reports whether those are worth a write. They
// are if there are many, if they have stayed for sweepDelay, or if a backlog is empty.
func (b *Box) unswept() (backlogs []Backlog, due bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure != nil {
		return nil, false
	}
	var jobs uint64
	for _, name := range slices.Sorted(maps.Keys(b.backlogs)) {
		bl := b.backlogs[name]
		if bl.sweptUpTo < bl.goneUpTo || bl.Jobs() == 0 {
			backlogs = append(backlogs, bl)
			jobs += bl.goneUpTo - bl.sweptUpTo
			due = due || bl.Jobs() == 0
		}
	}
	isOverdue := jobs >= sweepJobs || time.Since(b.sweptAt) >= sweepDelay
	return backlogs, due || (isOverdue && jobs > 0)
}

// Sweep removes the forwarded jobs from the card, unless that can wait. It reports whether nothing is left to sweep.
func (b *Box) Sweep() (clean bool) {
	if backlogs, due := b.unswept(); !due {
		return len(backlogs) == 0
	}
	defer b.lockWriting()()
	// The error is not returned: State shows a failure, and a full card may have room later.
	return b.sweepAll() == nil
}

// sweepAll sweeps at once. The caller of this method and of the next holds writing.
func (b *Box) sweepAll() error {
	backlogs, _ := b.unswept()
	for _, bl := range backlogs {
		if err := b.change(func() error { return b.sweep(bl, bl.goneUpTo) }); err != nil {
			return err
		}
	}
	return nil
}

// sweep removes the jobs of a backlog up to a position, and the backlog itself with its last job.
func (b *Box) sweep(bl Backlog, gone uint64) error {
	isEmpty := gone == bl.last
	// On a full card the keys wait for the next save, because the files must go to make room.
	if isEmpty {
		if err := b.keys.save(); err != nil && !isCardFull(err) {
			return err
		}
	}
	if err := bl.files.trim(gone); err != nil {
		return err
	}
	b.changeBacklog(bl, func(bl *Backlog) {
		bl.goneUpTo = max(bl.goneUpTo, gone)
		bl.sweptUpTo = gone
		bl.Bytes = bl.files.bytes()
		b.sweptAt = time.Now()
	})
	if isEmpty {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.backlogs, bl.Queue)
	}
	return nil
}

// Drop removes all jobs of a queue, and returns their number. It first forgets their idempotency keys, because a
// repeated put would otherwise be confirmed although its job is gone.
func (b *Box) Drop(queue string) (int, error) {
	defer b.lockWriting()()
	bl, _ := b.backlog(queue)
	if bl.Jobs() == 0 {
		b.EndRefusal(queue)
		return 0, b.openErr
	}
	err := b.change(func() error {
		if err := b.keys.forget(bl.goneUpTo, bl.last); err != nil {
			return err
		}
		return b.sweep(bl, bl.last)
	})
	if err != nil {
		return 0, err
	}
	b.EndRefusal(queue)
	return bl.Jobs(), nil
}
