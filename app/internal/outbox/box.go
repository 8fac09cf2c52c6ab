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

// shortBacklog is the number of puts that the cluster takes within a moment, even one by one.
const shortBacklog = 32

var (
	ErrFull     = errors.New("this device's outbox has no more room for this queue or this program")
	ErrCardFull = errors.New("this device's card is full")
	// ErrFailed is final: nothing more is written until the next Open, because a retry after a failed flush could
	// report a false success.
	ErrFailed    = errors.New("the outbox has failed")
	ErrKeyReused = errors.New("the idempotency key belongs to another job")
)

// Box is the outbox of a device. Its methods may be called from any goroutine.
type Box struct {
	// BacklogBegun is woken when an empty backlog gets a job.
	BacklogBegun wakeup.Signal

	path string
	// openErr is why Open could not read the file, or nil. It never changes afterwards.
	openErr error
	// db is nil while there is no file.
	db atomic.Pointer[bolt.DB]

	// writing is held during a commit, and is taken before mu. It guards the next two fields.
	writing sync.Mutex
	// lastKeyNumber is the number of the newest record in the bucket of accepted keys.
	lastKeyNumber uint64
	closed        bool

	// mu guards the fields below. It is never held during a flush, so that a slow card holds up no reader.
	mu sync.Mutex
	// backlogs has only durable jobs. A backlog stays until all its jobs are forwarded and have left the file.
	backlogs map[string]Backlog
	// acceptedKeys has the Put.Sum for each remembered idempotency key.
	acceptedKeys map[digest]uint32
	// pending has the puts that wait for the next commit. There is at most one for each request in flight.
	pending []*pendingPut
	// claims has a channel for each claimed key, which its release closes. There is at most one for each request in
	// flight.
	claims map[string]chan struct{}
	// moved is closed and replaced after each attempt to forward.
	moved chan struct{}
	// unsweptFrom is since when the file has had forwarded jobs, or zero if it has none.
	unsweptFrom time.Time
	// failure is set by the first error of the file other than a full card, and is never cleared.
	failure error
	refusal Refusal
}

// Refusal describes the last put that was not stored, as for lack of room. It is cleared when its queue gets a job in
// or out, or when the outbox becomes empty.
type Refusal struct {
	Queue string
	Why   error
}

// Open reads the outbox at path, if there is one. Open does not fail, because the agent must run without its outbox
// too. State reports a file that cannot be used.
func Open(path string, read Reader) *Box {
	b := &Box{
		BacklogBegun: wakeup.New(), path: path, moved: make(chan struct{}),
		backlogs: map[string]Backlog{}, acceptedKeys: map[digest]uint32{}, claims: map[string]chan struct{}{},
	}
	if err := b.load(read); err != nil {
		clear(b.backlogs)
		b.openErr = b.fail(err)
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
	// After a panic bbolt may still hold its locks, and its Close would then wait for ever.
	if db == nil || errors.Is(b.State().Failure, errPanicked) {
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
		if bl := b.backlogs[name]; bl.Jobs > 0 {
			s.Backlogs = append(s.Backlogs, bl)
		}
	}
	return s
}

// Damaged returns the path of a damaged file that was set aside, or "". The file stays until a person removes it.
func (b *Box) Damaged() string {
	if _, err := os.Lstat(b.path + damagedSuffix); err != nil {
		return ""
	}
	return b.path + damagedSuffix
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
// and an error if the file could not be read, since the answer is then unknown. The caller has claimed the key.
func (b *Box) Accepted(key string, sum uint32) (bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	first, known := b.acceptedKeys[digestOf([]byte(key))]
	if known && first != sum {
		return false, ErrKeyReused
	}
	return known, b.openErr
}

// Knows reports whether Add has stored any put with this key.
func (b *Box) Knows(key string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, known := b.acceptedKeys[digestOf([]byte(key))]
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
		if bl.Jobs == 0 {
			return true
		}
		if !bl.flowing || bl.last-bl.goneUpTo > shortBacklog {
			return false
		}
		select {
		case <-moved:
		case <-ctx.Done():
			// The backlog has not drained in time, so the next puts should not wait for it.
			b.Stalled(queue, nil)
			return false
		}
	}
}

// Read returns the oldest waiting jobs of a queue whose numbers are above after, within both limits. The first Job is
// returned even if it exceeds the limits, or it would block its backlog.
func (b *Box) Read(queue string, after uint64, maxJobs, maxBytes int) (jobs []Job, more bool, err error) {
	b.mu.Lock()
	bl := b.backlogs[queue]
	b.mu.Unlock()
	after = max(after, bl.goneUpTo)
	if after >= bl.last {
		return nil, false, nil
	}
	// Jobs beyond the last number in memory are left out, because they may not be durable yet.
	last := jobKey(queue, bl.last)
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

// Forwarded removes jobs from the front of a backlog that State has returned. It writes nothing: the jobs stay in the
// file until the next commit.
func (b *Box) Forwarded(from Backlog, jobs []Job) {
	b.changeBacklog(from.Queue, func(bl *Backlog) {
		if !bytes.Equal(bl.series, from.series) {
			// The backlog was dropped meanwhile, and the jobs that it has now are other ones.
			return
		}
		for _, j := range jobs {
			bl.goneUpTo = j.Number
			bl.Jobs -= j.count()
			bl.Bytes -= j.cost()
		}
		bl.Obstacle = nil
		bl.flowing = bl.Jobs > 0
		if b.unsweptFrom.IsZero() {
			b.unsweptFrom = time.Now()
		}
	})
	b.EndRefusal(from.Queue)
}

// Stalled notes that the jobs of a queue cannot be forwarded now, and why.
func (b *Box) Stalled(queue string, obstacle error) {
	b.changeBacklog(queue, func(bl *Backlog) {
		bl.Obstacle = obstacle
		bl.flowing = false
	})
}

// EndRefusal clears the Refusal if it is about this queue, or if the outbox is empty.
func (b *Box) EndRefusal(queue string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, bl := range b.backlogs {
		if bl.Jobs > 0 && b.refusal.Queue != queue {
			return
		}
	}
	b.refusal = Refusal{}
}

// changeBacklog calls do under mu if the queue has a backlog, and wakes the callers of AwaitEmpty.
func (b *Box) changeBacklog(queue string, do func(*Backlog)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if bl, exists := b.backlogs[queue]; exists {
		do(&bl)
		b.backlogs[queue] = bl
	}
	close(b.moved)
	b.moved = make(chan struct{})
}
