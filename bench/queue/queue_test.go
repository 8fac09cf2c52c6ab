package queue

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	devices     = 3
	queueName   = "jobs"
	valueBytes  = 100
	manyWorkers = 6
	producers   = 16
	singleJobs  = 300 // for each measurement of one job at a time
	backlogJobs = 2000
)

// system is a cluster with one queue.
type system interface {
	put(ctx context.Context, device int, value []byte) error
	// work calls do for one job at a time until ctx ends, and waits for the acknowledgement of each done.
	work(ctx context.Context, device int, do func()) error
	// length counts the jobs that are not done.
	length(ctx context.Context) (int, error)
}

// subject is a system under measurement.
type subject struct {
	system
	t        testing.TB
	name     string
	counters []flushCounter // one for each device
	puts     atomic.Int64
	attempts atomic.Int64
}

func BenchmarkQueues(b *testing.B) {
	subjects := []*subject{
		startEdgeraft(b), startNATS(b, "bookworm", ""), startNATS(b, "trixie", ""), startNATS(b, "trixie", "sync_interval: always"),
	}
	row := func(title string, measure func(*subject) string) {
		cells := []string{title}
		for _, s := range subjects {
			cells = append(cells, measure(s))
		}
		fmt.Printf("| %s |\n", strings.Join(cells, " | "))
	}
	row("", func(s *subject) string { return strings.TrimSpace(s.name) })
	row("---", func(*subject) string { return "---" })
	idle := idleMinute(subjects)
	row("flushes in an idle minute", func(s *subject) string { return fmt.Sprint(idle[s]) })
	row("flushes a job: one at a time, 1 worker", func(s *subject) string { return s.singleFlushes(1) })
	row("the same with 6 workers", func(s *subject) string { return s.singleFlushes(manyWorkers) })
	row("log entries a job: one at a time, 6 workers", (*subject).singleEntries)
	row("flushes a job: backlog of 2,000, 6 workers", (*subject).backlogFlushes)
	row("time a job, 1,000 waiting", func(s *subject) string { return s.timePerJob(1000) })
	row("time a job, 10,000 waiting", func(s *subject) string { return s.timePerJob(10000) })
}

// idleMinute counts the flushes of all subjects in the same minute, while their workers wait.
func idleMinute(subjects []*subject) map[*subject]uint64 {
	for _, s := range subjects {
		defer s.startWorkers(manyWorkers)()
		s.warmUp()
	}
	counts := map[*subject]func() uint64{}
	for _, s := range subjects {
		counts[s] = s.startCount()
	}
	time.Sleep(time.Minute)
	flushes := map[*subject]uint64{}
	for s, count := range counts {
		flushes[s] = count()
	}
	return flushes
}

func (s *subject) singleFlushes(workers int) string {
	defer s.startWorkers(workers)()
	s.warmUp()
	count := s.startCount()
	s.oneAtATime(singleJobs)
	return fmt.Sprintf("%.2f", float64(count())/singleJobs)
}

// singleEntries shows whether idle workers of edgeraft propose in vain. Such entries could share a flush.
func (s *subject) singleEntries() string {
	e, ok := s.system.(edgeraft)
	if !ok {
		return ""
	}
	defer s.startWorkers(manyWorkers)()
	s.warmUp()
	before := e.lastIndex(s.t)
	s.oneAtATime(singleJobs)
	return fmt.Sprintf("%.2f", float64(e.lastIndex(s.t)-before)/singleJobs)
}

func (s *subject) backlogFlushes() string {
	count := s.startCount()
	s.fill(backlogJobs)
	defer s.startWorkers(manyWorkers)()
	s.awaitLength(0)
	return fmt.Sprintf("%.2f", float64(count())/backlogJobs)
}

// timePerJob gives the median time of a take, a put and a done. The put keeps the length of the queue. The worker
// moves from device to device, because a leader answers sooner.
func (s *subject) timePerJob(waiting int) string {
	s.fill(waiting)
	var times []time.Duration
	for device := range devices {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
		defer cancel()
		var starts []time.Time
		must(s.t, s.work(ctx, device, func() {
			starts = append(starts, time.Now())
			s.attempts.Add(1)
			s.putNext()
			if len(starts) > singleJobs {
				cancel()
			}
		}))
		if len(starts) <= singleJobs {
			s.t.Fatalf("%s did only %d jobs in a minute", s.name, len(starts))
		}
		for i := range singleJobs {
			times = append(times, starts[i+1].Sub(starts[i]))
		}
	}
	s.awaitLength(waiting)
	slices.Sort(times)
	return fmt.Sprintf("%.1f ms", times[len(times)/2].Seconds()*1000)
}

// startCount returns a function that gives the flushes from now on, of the device with the most.
func (s *subject) startCount() func() uint64 {
	var before []uint64
	for _, c := range s.counters {
		before = append(before, c.read(s.t))
	}
	return func() (most uint64) {
		for i, c := range s.counters {
			most = max(most, c.read(s.t)-before[i])
		}
		return most
	}
}

func (s *subject) startWorkers(n int) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var workers sync.WaitGroup
	for i := range n {
		workers.Go(func() {
			if err := s.work(ctx, i%devices, func() { s.attempts.Add(1) }); err != nil {
				s.t.Errorf("a worker of %s: %v", s.name, err)
			}
		})
	}
	return func() {
		cancel()
		workers.Wait()
	}
}

// warmUp keeps the start of the workers out of a count.
func (s *subject) warmUp() { s.oneAtATime(5 * manyWorkers) }

// oneAtATime puts each job when the last one is done, so that no two share a flush.
func (s *subject) oneAtATime(jobs int) {
	for range jobs {
		s.putNext()
		s.awaitLength(0)
	}
}

func (s *subject) putNext() {
	device := int(s.puts.Add(1)) % devices
	if err := s.put(s.t.Context(), device, make([]byte, valueBytes)); err != nil {
		s.t.Errorf("a put to %s: %v", s.name, err)
	}
}

// fill brings a queue without workers to a length.
func (s *subject) fill(length int) {
	missing := length - s.untouched()
	var all sync.WaitGroup
	for first := range producers {
		all.Go(func() {
			for n := first; n < missing; n += producers {
				s.putNext()
			}
		})
	}
	all.Wait()
	s.awaitLength(length)
}

func (s *subject) untouched() int { return int(s.puts.Load() - s.attempts.Load()) }

// awaitLength waits until the system and the workers agree on the length, so a lost or repeated job fails the run.
func (s *subject) awaitLength(want int) {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if s.untouched() != want {
			continue
		}
		length, err := s.length(s.t.Context())
		must(s.t, err)
		if length == want {
			return
		}
	}
	s.t.Fatalf("the queue of %s does not come to %d jobs; its workers have left %d", s.name, want, s.untouched())
}
