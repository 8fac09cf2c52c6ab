package queue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"
)

const (
	readingBytes = 64
	// patience is the time after which a stream that does not move fails the run.
	patience = 2 * time.Minute
)

// reading is text that is no JSON, so every client passes it unchanged.
func reading(number int) []byte { return fmt.Appendf(nil, "r%0*d", readingBytes-1, number) }

// readings numbers the readings of one producer, and checks that each arrives once and in order.
type readings struct {
	t       testing.TB
	partial []byte // the start of a line of a worker's output; only Write uses it

	mu      sync.Mutex
	sent    int
	arrived int
	wrong   error // the first arrival that was not the next reading

}

// next returns the next reading, and counts it as sent.
func (r *readings) next() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent++
	return reading(r.sent)
}

func (r *readings) arrive(value []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.arrived++
	if r.wrong == nil && !bytes.Equal(value, reading(r.arrived)) {
		r.wrong = fmt.Errorf("%q has arrived in place of reading %d", value, r.arrived)
	}
}

// Write takes the output of one batch worker, which has a line of JSON for each job.
func (r *readings) Write(output []byte) (int, error) {
	r.partial = append(r.partial, output...)
	for {
		line, rest, complete := bytes.Cut(r.partial, []byte("\n"))
		if !complete {
			return len(output), nil
		}
		r.partial = rest
		var job struct{ Value string }
		if err := json.Unmarshal(line, &job); err != nil {
			job.Value = string(line) // arrive reports it
		}
		r.arrive([]byte(job.Value))
	}
}

func (r *readings) counts() (sent, arrived int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	must(r.t, r.wrong)
	return r.sent, r.arrived
}

// awaitAll waits until every reading that was sent has arrived.
func (r *readings) awaitAll() {
	// An outbox may hold more than arrives within the patience of one wait.
	for sent, arrived := r.counts(); sent-arrived > mostWaiting; sent, arrived = r.counts() {
		r.awaitBacklog(sent - arrived - mostWaiting)
	}
	r.awaitBacklog(0)
}

// awaitBacklog waits until at most so many readings are on their way.
func (r *readings) awaitBacklog(most int) {
	await(r.t, func() error {
		if sent, arrived := r.counts(); sent-arrived > most {
			return fmt.Errorf("%d of %d readings have arrived", arrived, sent)
		}
		return nil
	})
}

// await is lab.Eventually with a pause that is too short to show in a measurement.
func await(t testing.TB, check func() error) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
	}
}
