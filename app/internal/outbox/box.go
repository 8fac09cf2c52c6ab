package outbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

// shortBacklog is the number of jobs that the cluster takes within a moment.
const shortBacklog = queue.MaxBatchJobs

var (
	ErrFull     = errors.New("this device's outbox has no more room for this queue, or for further queues of this program")
	ErrCardFull = errors.New("this device's card has too little room; the outbox leaves a tenth of it free, and some more for other queues")
	// ErrFailed is final: nothing more is written until the next Open, because a retry after a failed flush could
	// report a false success.
	ErrFailed    = errors.New("the outbox has failed")
	ErrKeyReused = errors.New("the idempotency key belongs to another job")
)

// Box is the outbox of a device. Its methods may be called from any goroutine.
type Box struct {
	// BacklogBegun is woken when an empty backlog gets a job.
	BacklogBegun wakeup.Signal

	folder   *folder
	cardRoom func() (int64, error)
	keys     acceptedKeys
	// openErr is why Open could not read the files, or nil. It never changes afterwards.
	openErr error

	// writing has an element while a caller changes files. It is taken before mu, and guards closed. Unlike a mutex, it
	// lets a simulated clock run while callers wait.
	writing chan struct{}
	closed  bool

	// mu guards the fields below. It is never held during a call on a file, so that a slow card holds up no status.
	mu sync.Mutex
	// backlogs has only durable jobs. A backlog stays until all its jobs are forwarded and have left the card.
	backlogs map[string]Backlog
	// pending has the puts that wait for a write. There is at most one for each request in flight.
	pending []*pendingPut
	// claims has a channel for each claimed key, which its release closes. There is at most one for each request in
	// flight.
	claims map[string]chan struct{}
	// moved is closed and replaced after each attempt to forward.
	moved chan struct{}
	// sweptAt is the time of the last sweep, or of Open.
	sweptAt time.Time
	// failure is set by the first error of a file other than a full card, and is never cleared.
	failure error
	refusal Refusal
}

// Refusal describes the last put that was not stored, as for lack of room. It is cleared when its queue gets a job in
// or out, or when the outbox becomes empty.
type Refusal struct {
	Queue string
	Why   error
}

func (b *Box) lockWriting() (unlock func()) {
	b.writing <- struct{}{}
	return func() { <-b.writing }
}

// change calls write, unless the outbox has failed or is closed. Any error but a lack of room makes it fail. The caller
// holds writing.
func (b *Box) change(write func() error) error {
	b.mu.Lock()
	err := b.failure
	b.mu.Unlock()
	switch {
	case err != nil:
		return err
	case b.closed:
		return raft.ErrStopped
	}
	switch err := write(); {
	case err == nil, errors.Is(err, ErrFull), errors.Is(err, ErrCardFull):
		return err
	case isCardFull(err):
		return ErrCardFull
	default:
		return b.fail(err)
	}
}

func (b *Box) fail(cause error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure == nil {
		b.failure = fmt.Errorf("%w: %s: %w", ErrFailed, b.folder.path, cause)
	}
	return b.failure
}

// State is what a Box has, and what is wrong with it.
type State struct {
	// Backlogs has the backlogs with jobs, sorted by queue.
	Backlogs []Backlog
	Refusal  Refusal
	Failure  error
}

// State returns the present state. It never waits for a flush.
func (b *Box) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := State{Refusal: b.refusal, Failure: b.failure}
	for _, name := range slices.Sorted(maps.Keys(b.backlogs)) {
		if bl := b.backlogs[name]; bl.Jobs() > 0 {
			s.Backlogs = append(s.Backlogs, bl)
		}
	}
	return s
}

func (b *Box) backlog(queue string) (bl Backlog, exists bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bl, exists = b.backlogs[queue]
	return bl, exists
}

// Damaged returns the path of the note of damage, or "". The note has no jobs, and stays until a person removes it.
func (b *Box) Damaged() string {
	if _, err := os.Lstat(b.folder.notePath()); err != nil {
		return ""
	}
	return b.folder.notePath()
}

// Claim waits until no other put with this idempotency key is under way, and then holds the key until release is
// called. Otherwise one put could go to the cluster while its repetition goes into the outbox, and the job would be
// stored twice.
func (b *Box) Claim(ctx context.Context, key string) (release func(), err error) {
	own := make(chan struct{})
	for {
		b.mu.Lock()
		other, taken := b.claims[key]
		if !taken {
			b.claims[key] = own
		}
		b.mu.Unlock()
		if !taken {
			break
		}
		select {
		case <-other:
		case <-ctx.Done():
			return nil, fmt.Errorf("an earlier put with this key has not ended: %w", raft.ErrOutcomeUnknown)
		}
	}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.claims, key)
		close(own)
	}, nil
}

// Accepted reports whether Add has stored this put before. It returns ErrKeyReused if the key came with another sum,
// and an error if the files could not be read, since the answer is then unknown. The caller has claimed the key.
func (b *Box) Accepted(key string, sum uint32) (bool, error) {
	first, known := b.keys.sumOf(digestOf([]byte(key)))
	if known && first != sum {
		return false, ErrKeyReused
	}
	return known, b.openErr
}

// Knows reports whether Add has stored any put with this key.
func (b *Box) Knows(key string) bool {
	_, known := b.keys.sumOf(digestOf([]byte(key)))
	return known
}

// AwaitEmpty reports whether the backlog of a queue is empty, so that a direct put would overtake no job. It waits for
// a short backlog that the cluster is taking right now. Otherwise each put of a steady producer would find the previous
// one in the outbox, and the producer would never leave the outbox.
func (b *Box) AwaitEmpty(ctx context.Context, queue string) bool {
	for {
		b.mu.Lock()
		bl := b.backlogs[queue]
		moved := b.moved
		b.mu.Unlock()
		if bl.Jobs() == 0 {
			return true
		}
		if !bl.flowing || bl.Jobs() > shortBacklog {
			return false
		}
		select {
		case <-moved:
		case <-ctx.Done():
			// The backlog has not drained in time, so the next puts should not wait for it.
			b.Stalled(bl, nil)
			return false
		}
	}
}

// Read returns the oldest waiting jobs of a queue whose positions are above after, within both limits. The first Job is
// returned even if it exceeds the limits, or it would block its backlog.
func (b *Box) Read(queue string, after uint64, maxJobs, maxBytes int) (jobs []Job, more bool, err error) {
	bl, _ := b.backlog(queue)
	for position := max(after, bl.goneUpTo); position < bl.last; {
		found, end, err := bl.files.readAfter(position)
		if err != nil {
			return nil, false, b.fail(err)
		}
		for j, err := range jobsIn(queue, found) {
			if err != nil {
				return nil, false, b.fail(err)
			}
			// Add has not yet noted a job beyond bl.last, so Forwarded must not get it.
			if j.Position > bl.last {
				break
			}
			maxJobs -= j.count()
			maxBytes -= len(j.Command)
			if exceedsLimit := maxJobs < 0 || maxBytes < 0; exceedsLimit && len(jobs) > 0 {
				return jobs, true, nil
			}
			jobs = append(jobs, j)
		}
		position = end
	}
	readFromFront := after <= bl.goneUpTo
	if allUnreadable := readFromFront && len(jobs) == 0 && bl.Jobs() > 0; allUnreadable {
		// No call of Forwarded would ever empty this backlog.
		b.removeUpTo(bl, bl.last)
	}
	return jobs, false, nil
}

// Forwarded removes jobs from the front of a backlog that State has returned. It writes nothing: the jobs stay on the
// card until the next sweep.
func (b *Box) Forwarded(from Backlog, jobs []Job) {
	if len(jobs) > 0 {
		b.removeUpTo(from, jobs[len(jobs)-1].Position)
	}
}

func (b *Box) removeUpTo(from Backlog, position uint64) {
	b.changeBacklog(from, func(bl *Backlog) {
		bl.goneUpTo = max(bl.goneUpTo, position)
		bl.Obstacle = nil
		bl.flowing = bl.Jobs() > 0
	})
	b.EndRefusal(from.Queue)
}

// Stalled notes that the jobs of a backlog cannot be forwarded now, and why.
func (b *Box) Stalled(of Backlog, obstacle error) {
	b.changeBacklog(of, func(bl *Backlog) {
		bl.Obstacle = obstacle
		bl.flowing = false
	})
}

// EndRefusal clears the Refusal if it is about this queue, or if the outbox is empty.
func (b *Box) EndRefusal(queue string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, bl := range b.backlogs {
		if bl.Jobs() > 0 && b.refusal.Queue != queue {
			return
		}
	}
	b.refusal = Refusal{}
}

// changeBacklog calls do under mu, and wakes the callers of AwaitEmpty. It does not call do if the backlog was dropped,
// because the jobs that its queue has now are other ones.
func (b *Box) changeBacklog(of Backlog, do func(*Backlog)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if bl := b.backlogs[of.Queue]; bl.files == of.files {
		do(&bl)
		b.backlogs[of.Queue] = bl
	}
	close(b.moved)
	b.moved = make(chan struct{})
}
