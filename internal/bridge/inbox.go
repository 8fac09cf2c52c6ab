package bridge

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

// Limits of the requests. Each change costs every card a write, so a client in a loop must not get
// all that the cluster could do.
const (
	requestsPerSecond = 100
	requestBurst      = 1000
	// At most maxWaiting requests of maxWaitingBytes wait for their commit.
	maxWaiting      = requestBurst
	maxWaitingBytes = 1 << 20
	// Requests at QoS 1 have extra room, because the broker should send only mqttcomms.MaxUnacknowledged
	// at a time. Mosquitto 2.0.11 sends all that it has, so they need maxReliableBytes.
	reliableRoom     = mqttcomms.MaxUnacknowledged + 1 // one may be acknowledged, and not yet done
	maxReliableBytes = 8 << 20
)

// inbox has the requests that wait, in the order of their arrival.
type inbox struct {
	waiting chan *request
	// overflow has the receipts of requests that found no room. There are no more packet IDs than it holds.
	overflow chan mqttcomms.Receipt
	bytes    atomic.Int64
	reliable atomic.Int64 // the number of requests at QoS 1
	rate     bucket       // used by session.admit alone
}

func newInbox() *inbox {
	return &inbox{waiting: make(chan *request, maxWaiting+reliableRoom), overflow: make(chan mqttcomms.Receipt, math.MaxUint16)}
}

// hasRoom reports whether add would take a request. Only the goroutine that calls add may ask.
func (in *inbox) hasRoom(r *request) bool {
	if !r.reliable() {
		return len(in.waiting) < maxWaiting && in.bytes.Load() < maxWaitingBytes
	}
	return len(in.waiting) < cap(in.waiting) && (in.bytes.Load() < maxReliableBytes || in.reliable.Load() < reliableRoom)
}

// add reports whether there was room for a request. If not, its receipt goes to overflow. It never blocks.
func (in *inbox) add(r *request) bool {
	if in.hasRoom(r) {
		in.count(r, 1)
		in.waiting <- r
		return true
	}
	if r.reliable() && len(in.overflow) < cap(in.overflow) {
		in.overflow <- r.message.Receipt
	}
	return false
}

// done frees the room of a request from waiting.
func (in *inbox) done(r *request) { in.count(r, -1) }

func (in *inbox) count(r *request, sign int64) {
	in.bytes.Add(sign * r.size())
	if r.reliable() {
		in.reliable.Add(sign)
	}
}

// busy reports whether a request waits, or is being carried out.
func (in *inbox) busy() bool { return in.bytes.Load() > 0 }

// bucket is a token bucket, kept as the time at which it is full again.
type bucket struct{ fullAt time.Time }

// take returns the time from which one more request is within the rate. If that is after now, the token
// is taken only for a request that may wait.
func (b *bucket) take(now time.Time, mayWait bool) (due time.Time) {
	const each = time.Second / requestsPerSecond
	if b.fullAt.Before(now) {
		b.fullAt = now
	}
	due = b.fullAt.Add(-(requestBurst - 1) * each)
	if mayWait || !due.After(now) {
		b.fullAt = b.fullAt.Add(each)
	}
	return due
}
