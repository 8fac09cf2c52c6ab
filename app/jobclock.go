package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// Cluster time stands still without a quorum, but cron does not. By cluster time alone, an outage would skip the next
// run of a cron job. So each device also notes when each pause ends by its own clock, and compares that only with its
// own clock. While the agent runs, that is the monotonic clock. Across a restart it is the wall clock, which may be
// wrong, but by which cron calls on this device.
const (
	oncePoll = time.Second
	// A stored end is written again when the wall clock was set by more than maxClockStep.
	maxClockStep = 2 * time.Second
	maxStoreWait = time.Second

	jobFileFormat = 1
	// maxJobFileBytes leaves room for kv.MaxListItems starts with the longest names.
	maxJobFileBytes = 1 << 22
)

// jobClock is the timer of cron jobs, and has nothing to do with queues. At most kv.MaxListItems keys are timed, and
// further keys expire by cluster time alone.
type jobClock struct {
	path    string        // of the jobFile, or "" to store nothing
	writing chan struct{} // one slot, for the writer of the file
	// caughtUp is the applied index at which this agent first had the cluster's state, or 0 until then.
	caughtUp atomic.Uint64

	mu     sync.Mutex
	timers map[onceStartKey]*jobTimer
}

// onceStartKey names one start of a cron job. The deadline tells apart the starts of two clusters at one index.
type onceStartKey struct {
	Key      string `json:"key"`
	Index    uint64 `json:"index"`
	Deadline uint64 `json:"deadline"`
}

func startKeyOf(it kv.Item) onceStartKey {
	return onceStartKey{it.Key, uint64(it.Index), uint64(it.Deadline)}
}

// jobTimer is what this device knows of the pause after one start.
type jobTimer struct {
	// end has no monotonic reading if it comes from the file. It then follows the wall clock, which a time service may
	// set long after the boot.
	end time.Time
	// stored is the wall time of end when the file was last written, or zero.
	stored time.Time
	// refused is the Idempotency-Key of the first call that this device has refused during the pause, or nil.
	refused *string
}

// jobFile is the stored form of the timers.
type jobFile struct {
	Format int           `json:"format"`
	Pauses []storedPause `json:"pauses"`
}

type storedPause struct {
	onceStartKey
	End time.Time `json:"end"`
}

// load reads the timers of the agent's last run. After an error the jobClock begins without them.
func (j *jobClock) load() error {
	j.timers = map[onceStartKey]*jobTimer{}
	if j.path == "" {
		return nil
	}
	var file jobFile
	switch err := smallfile.ReadJSON(j.path, maxJobFileBytes, &file); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case file.Format != jobFileFormat:
		return fmt.Errorf("unknown format %d", file.Format)
	}
	for _, p := range file.Pauses {
		j.timers[p.onceStartKey] = &jobTimer{end: p.End, stored: p.End}
	}
	return nil
}

// note times the keys that list returns, and forgets all others. It calls list under the lock, so that an older list
// cannot replace a newer one.
func (j *jobClock) note(list func() []kv.Item, left func(kv.Item) time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	timers := map[onceStartKey]*jobTimer{}
	for _, it := range list() {
		key := startKeyOf(it)
		// The first estimate is kept, because each outage makes the later ones too late.
		if known := j.timers[key]; known != nil {
			timers[key] = known
		} else if it.Deadline != 0 {
			timers[key] = &jobTimer{end: time.Now().Add(left(it))}
		}
	}
	j.timers = timers
}

// toStore returns the file, and whether an end is new or has moved on the wall clock since the last call. So a failed
// write is not repeated until the next change, which spares a card that is full or failing.
func (j *jobClock) toStore() (file jobFile, changed bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := time.Now()
	file.Format = jobFileFormat
	for key, t := range j.timers {
		if wall := now.Add(t.end.Sub(now)).Round(0); wall.Sub(t.stored).Abs() > maxClockStep {
			t.stored = wall
			changed = true
		}
		file.Pauses = append(file.Pauses, storedPause{key, t.stored.UTC()})
	}
	return file, changed
}

// store writes what has changed. It waits for at most maxStoreWait, so that a slow card does not hold up a job.
func (j *jobClock) store(log *slog.Logger) {
	giveUp := time.After(maxStoreWait)
	select {
	case j.writing <- struct{}{}:
	case <-giveUp:
		return // a later poll stores the change
	}
	file, changed := j.toStore()
	if !changed || j.path == "" {
		<-j.writing
		return
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		if err := smallfile.ReplaceJSON(j.path, file); err != nil {
			log.Warn("cannot store the times of cron jobs, so a power cut may delay their next run", "error", err)
		}
		<-j.writing
	}()
	select {
	case <-written:
	case <-giveUp:
	}
}

// left returns the time until a key ends by this device's clock.
func (j *jobClock) left(key onceStartKey) (left time.Duration, timed bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if t := j.timers[key]; t != nil {
		return time.Until(t.end), true
	}
	return 0, false
}

// witnessed reports whether this agent has been running since before a start. Otherwise more time may have passed
// than any of its clocks shows.
func (j *jobClock) witnessed(key onceStartKey) bool {
	return key.Index > j.caughtUp.Load()
}

// refuse notes that a call is refused because of a start. It reports whether another call was refused before.
func (j *jobClock) refuse(key onceStartKey, idempotencyKey string) (again bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch t := j.timers[key]; {
	case t == nil:
		return false
	case t.refused == nil:
		t.refused = &idempotencyKey
		return false
	default:
		return idempotencyKey == "" || idempotencyKey != *t.refused
	}
}

// awaitStarts waits until this agent has had the cluster's state once. Until then it would judge by an old start, and
// would forget the timers of the starts that it has not replayed yet.
func (s *Server) awaitStarts(ctx context.Context) error {
	if s.jobs.caughtUp.Load() != 0 {
		return nil
	}
	if err := s.Node.Barrier(ctx); err != nil {
		return readFailure(err)
	}
	s.jobs.caughtUp.CompareAndSwap(0, max(uint64(s.Store.Applied()), 1))
	return nil
}

// timeJobs runs the jobClock until ctx ends.
func (s *Server) timeJobs(ctx context.Context) {
	for {
		if s.awaitStarts(ctx) == nil {
			s.noteJobs()
		}
		if !clock.Sleep(ctx, oncePoll) {
			return
		}
	}
}

// noteJobs passes the present starts to the jobClock, after awaitStarts.
func (s *Server) noteJobs() {
	list := func() []kv.Item { return s.Store.List(kv.ListQuery{Prefix: api.KeyJobRan}).Items }
	left := func(it kv.Item) time.Duration {
		return time.Duration(expiresIn(it, s.Node.ClusterTime())) * time.Millisecond
	}
	s.jobs.note(list, left)
	s.jobs.store(s.Log)
}
