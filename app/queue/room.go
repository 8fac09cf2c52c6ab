package queue

import (
	"crypto/sha256"
	"fmt"
	"math"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/kv"
)

// Room is what the hard limits leave to one queue.
type Room struct {
	// Queues is the number of further queues that may get jobs.
	Queues int
	// Bytes is the room that is left for the jobs of all queues.
	Bytes int
	// Held is the room that this queue takes.
	Held int
}

// Room returns the room of a queue.
func (a *App) Room(queue string) Room {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.room(queue)
}

func (a *App) room(queue string) Room {
	return Room{
		Queues: a.queueLimit() - len(a.jobs.queues),
		Bytes:  a.jobs.keys.Room() - ReservedBytes,
		Held:   a.jobs.queues[queue].bytes,
	}
}

// isFull returns Summary.Full. The caller holds mu.
func (a *App) isFull(queue string) bool {
	if a.jobs.isSubscribed(queue) {
		return a.outgrows(queue, fullSubscriptionShare)
	}
	r := a.room(queue)
	more := r.Held / fullShare
	return !fits(r.Held, more, a.jobs.keys.Room()) || !fair.JobBytes.Admits(r.Bytes, more, r.Held)
}

// Fitting returns how many of these puts into one queue would find room now, in their order.
func (a *App) Fitting(puts []Command) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	cost := 0
	for i, put := range puts {
		cost += put.Cost()
		r := a.room(put.Queue)
		if !fits(r.Held, cost, a.jobs.keys.Room()) || !fair.JobBytes.Admits(r.Bytes, cost, r.Held) {
			return i
		}
	}
	return len(puts)
}

// Cost returns the bytes that the jobs of a Put or PutMany take.
func (c Command) Cost() (bytes int) {
	for _, put := range c.Puts() {
		bytes += put.newJob(0).costOf(put.Values())
	}
	return bytes
}

// costOf returns the bytes of jobs like j that have these values.
func (j Job) costOf(values [][]byte) int { return j.fixedCost()*len(values) + kv.BatchBytes(values) }

// fixedCost returns the bytes of a job like j without its value.
func (j Job) fixedCost() int {
	return kv.Private{}.Cost(jobKey(j.Queue, 0), Job{Terms: j.Terms}.encode())
}

// noJob is beyond the ID of every job.
const noJob = math.MaxUint64

// Refusal returns a command that records a refused Put under its idempotency key. The command is a Retry of a job that
// cannot exist, so it changes nothing in every release that has queues.
func (c Command) Refusal() Command {
	return Command{Kind: Retry, Queue: c.Queue, ID: noJob, Attempts: c.Attempts, Reason: fmt.Sprintf("%x", sha256.Sum256(c.content()))}
}
