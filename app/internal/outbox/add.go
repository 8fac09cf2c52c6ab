package outbox

import (
	"errors"
	"slices"
)

// maxWriteBytes limits the jobs that share a write, so that they fit into a segment of the usual size.
const maxWriteBytes = maxSegmentBytes / 2

// Put is a job with its caller.
type Put struct {
	Job
	// User names the caller, and then the groups around it, as in fair.Claim.
	User []string
}

// pendingPut is a Put on its way to the card. The holder of Box.writing sets done and err.
type pendingPut struct {
	Put
	done bool
	err  error
}

// Add stores a put, and returns when it is durable. The puts for a queue that arrive during a flush share the next one.
func (b *Box) Add(p Put) error {
	own := &pendingPut{Put: p}
	b.mu.Lock()
	b.pending = append(b.pending, own)
	b.mu.Unlock()

	defer b.lockWriting()()
	// The previous holder of writing may have stored this put together with its own.
	for !own.done {
		puts := b.takePending(p.Queue)
		err := b.change(func() error { return b.store(puts) })
		for _, put := range puts {
			put.done = true
			put.err = err
		}
	}
	if errors.Is(own.err, ErrFull) || errors.Is(own.err, ErrCardFull) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.refusal = Refusal{p.Queue, own.err}
	} else if own.err == nil {
		b.EndRefusal(p.Queue)
	}
	return own.err
}

// takePending removes the oldest pending puts for a queue, as many as one write takes.
func (b *Box) takePending(queue string) (puts []*pendingPut) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bytes := 0
	b.pending = slices.DeleteFunc(b.pending, func(p *pendingPut) bool {
		if p.Queue != queue {
			return false
		}
		bytes += p.size()
		if len(puts) > 0 && bytes > maxWriteBytes {
			return false
		}
		puts = append(puts, p)
		return true
	})
	return puts
}

// store appends puts for one queue to its backlog. The caller holds writing.
func (b *Box) store(puts []*pendingPut) error {
	bl := b.backlogFor(puts[0].Queue, puts[0].User)
	jobs := make([]Job, len(puts))
	for i, p := range puts {
		jobs[i] = p.Job
		jobs[i].Series = bl.series
		jobs[i].Number = bl.puts + 1 + uint64(i)
	}
	records, err := recordsOf(jobs)
	if err != nil {
		return err
	}
	if err := bl.files.append(records, func(bytes int) error { return b.prepareSegment(bl, bytes) }); err != nil {
		return err
	}
	b.noteStored(bl, jobs)
	return nil
}

// backlogFor returns the backlog of a queue, or a new one that the Box does not have yet.
func (b *Box) backlogFor(queue string, user []string) Backlog {
	if bl, exists := b.backlog(queue); exists {
		return bl
	}
	return newBacklog(newChain(b.folder, queue), user)
}

// prepareSegment admits a new segment. It saves the keys, because Open reads only those in the newest segment.
func (b *Box) prepareSegment(bl Backlog, bytes int) error {
	room, err := b.cardRoom()
	if err != nil {
		return err
	}
	b.mu.Lock()
	err = checkRoom(b.backlogs, bl, bytes, room)
	b.mu.Unlock()
	if err != nil || bl.Bytes == 0 {
		return err
	}
	return b.keys.save()
}

// noteStored shows jobs to the readers, once their records are durable. The caller holds writing.
func (b *Box) noteStored(bl Backlog, jobs []Job) {
	position := bl.last
	for _, j := range jobs {
		position += uint64(j.count())
		j.Position = position
		b.keys.remember(j)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	// The forwarder may have moved on during the flush.
	if newer, exists := b.backlogs[bl.Queue]; exists {
		bl = newer
	}
	if bl.Jobs() == 0 {
		b.BacklogBegun.Wake()
	}
	bl.puts += uint64(len(jobs))
	bl.last = bl.files.last
	bl.Bytes = bl.files.bytes()
	b.backlogs[bl.Queue] = bl
}
