package outbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

// shortLine is the number of puts that the cluster takes within a moment, even one by one.
const shortLine = 32

// Errors of a Box.
var (
	ErrFull     = errors.New("this device's outbox has no more room for this queue or this program")
	ErrCardFull = errors.New("this device's card is full")
	// ErrFailed is final: nothing more is written until the next Open.
	ErrFailed    = errors.New("the outbox has failed")
	ErrKeyReused = errors.New("the idempotency key belongs to another job")
)

// Box is the outbox of a device. Its methods may be called from any goroutine.
type Box struct {
	// Begun is woken when an empty line gets a job.
	Begun wakeup.Signal

	path   string
	unread error                   // why Open could not read the file
	db     atomic.Pointer[bolt.DB] // nil while there is no file

	writing     sync.Mutex // held during a commit; taken before mu
	lastReceipt uint64
	closed      bool

	mu          sync.Mutex // never held during a flush
	lines       map[string]Line
	receipts    map[digest]uint32
	arrivals    []*arrival               // one for each request in flight, at most
	claims      map[string]chan struct{} // the same
	moved       chan struct{}            // closed and replaced after each attempt to forward
	unsweptFrom time.Time                // when the file began to have forwarded jobs
	failure     error
	refusal     Refusal
}

// Refusal is the last job that found no room. It ends when its queue gets a job in or out, or the outbox is emptied.
type Refusal struct {
	Queue string
	Why   error
}

// Open reads the outbox at path, if there is one. A file that cannot be used shows in State.
func Open(path string, read Reader) *Box {
	b := &Box{
		Begun: wakeup.New(), path: path, moved: make(chan struct{}),
		lines: map[string]Line{}, receipts: map[digest]uint32{}, claims: map[string]chan struct{}{},
	}
	if err := b.load(read); err != nil {
		clear(b.lines)
		b.unread = b.fail(err)
	}
	return b
}

// Close removes the forwarded jobs from the file, and closes it.
func (b *Box) Close() error {
	b.writing.Lock()
	defer b.writing.Unlock()
	var err error
	if unswept, _ := b.unswept(); unswept > 0 {
		err = b.commit(nil)
	}
	b.closed = true
	db := b.db.Load()
	if db == nil || errors.Is(b.State().Failure, errPanicked) { // bbolt may still hold its locks
		return err
	}
	return errors.Join(err, db.Close())
}

func (b *Box) fail(cause error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure == nil {
		b.failure = fmt.Errorf("%w: %s: %w", ErrFailed, b.path, cause)
	}
	return b.failure
}

// State is what a Box has, and what is wrong with it.
type State struct {
	Lines   []Line // those with jobs, by name
	Refusal Refusal
	Failure error
}

// State never waits for a flush.
func (b *Box) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := State{Refusal: b.refusal, Failure: b.failure}
	for _, name := range slices.Sorted(maps.Keys(b.lines)) {
		if l := b.lines[name]; l.Jobs > 0 {
			s.Lines = append(s.Lines, l)
		}
	}
	return s
}

// Damaged returns the path of a damaged file that was set aside, until a person removes it.
func (b *Box) Damaged() string {
	if _, err := os.Lstat(b.path + damagedSuffix); err != nil {
		return ""
	}
	return b.path + damagedSuffix
}

// Claim waits until no other put with this key is under way. Otherwise one could go to the cluster, and the other
// into the outbox.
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

// Accepted reports whether Add has stored this put before. The caller has claimed the key.
func (b *Box) Accepted(key string, sum uint32) (bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	first, known := b.receipts[digestOf([]byte(key))]
	if known && first != sum {
		return false, ErrKeyReused
	}
	return known, b.unread
}

// Knows reports whether Add has stored any put with this key.
func (b *Box) Knows(key string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, known := b.receipts[digestOf([]byte(key))]
	return known
}

// AwaitEmpty reports whether a direct put would overtake no job. It waits for a line that is about to end, because a
// steady producer would otherwise stay in the outbox for ever.
func (b *Box) AwaitEmpty(ctx context.Context, queue string) bool {
	for {
		b.mu.Lock()
		l := b.lines[queue]
		moved := b.moved
		b.mu.Unlock()
		if l.Jobs == 0 {
			return true
		}
		if !l.flowing || l.last-l.gone > shortLine {
			return false
		}
		select {
		case <-moved:
		case <-ctx.Done():
			b.Stalled(queue, nil)
			return false
		}
	}
}

// Read returns the oldest jobs of a queue after a number, within both limits. The first put may exceed them.
func (b *Box) Read(queue string, after uint64, maxJobs, maxBytes int) (jobs []Job, more bool, err error) {
	b.mu.Lock()
	l := b.lines[queue]
	b.mu.Unlock()
	after = max(after, l.gone)
	if after >= l.last {
		return nil, false, nil
	}
	last := jobKey(queue, l.last) // a later job may not be durable yet
	err = b.view(func(tx *bolt.Tx) error {
		c := tx.Bucket([]byte(jobsBucket)).Cursor()
		for k, v := c.Seek(jobKey(queue, after+1)); k != nil && bytes.Compare(k, last) <= 0; k, v = c.Next() {
			j, err := decodeJob(k, v)
			if err != nil {
				return err
			}
			maxJobs -= j.count()
			maxBytes -= len(j.Command)
			if more = min(maxJobs, maxBytes) < 0 && len(jobs) > 0; more {
				break
			}
			jobs = append(jobs, j)
		}
		return nil
	})
	if err != nil {
		return nil, false, b.fail(err)
	}
	return jobs, more, nil
}

// Forwarded takes jobs from the front of a line that State has returned. It writes nothing.
func (b *Box) Forwarded(from Line, jobs []Job) {
	b.change(from.Queue, func(l *Line) {
		if !bytes.Equal(l.series, from.series) {
			return // it was dropped meanwhile, and has begun again
		}
		for _, j := range jobs {
			l.gone = j.Number
			l.Jobs -= j.count()
			l.Bytes -= j.cost()
		}
		l.Obstacle = nil
		l.flowing = l.Jobs > 0
		if b.unsweptFrom.IsZero() {
			b.unsweptFrom = time.Now()
		}
	})
	b.FoundRoom(from.Queue)
}

// Stalled notes that the jobs of a queue stay for now.
func (b *Box) Stalled(queue string, obstacle error) {
	b.change(queue, func(l *Line) {
		l.Obstacle = obstacle
		l.flowing = false
	})
}

// FoundRoom ends the Refusal of a queue, or that of any queue if the outbox is empty.
func (b *Box) FoundRoom(queue string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.lines {
		if l.Jobs > 0 && b.refusal.Queue != queue {
			return
		}
	}
	b.refusal = Refusal{}
}

// change calls do under mu, if the queue has a line.
func (b *Box) change(queue string, do func(*Line)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l, exists := b.lines[queue]; exists {
		do(&l)
		b.lines[queue] = l
	}
	close(b.moved)
	b.moved = make(chan struct{})
}
