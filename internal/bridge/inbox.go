package bridge

import (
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
)

// inbox has the requests that wait, in the order of their arrival.
type inbox struct {
	// waiting has extra room for the requests at QoS 1. They need an acknowledgement even if they are refused.
	waiting chan *request
	bytes   atomic.Int64
	rate    bucket // used by session.admit alone
}

func newInbox() *inbox {
	return &inbox{waiting: make(chan *request, maxWaiting+mqttcomms.MaxUnacknowledged)}
}

// add reports whether there was room for a request.
func (in *inbox) add(r *request) bool {
	full := len(in.waiting) >= maxWaiting || in.bytes.Load() >= maxWaitingBytes
	if full && !r.message.NeedsAck() {
		return false
	}
	select {
	case in.waiting <- r:
		in.bytes.Add(r.size())
		return true
	default: // the broker ignores MaxUnacknowledged
		return false
	}
}

// busy reports whether a request waits, or is being carried out.
func (in *inbox) busy() bool { return in.bytes.Load() > 0 }

// done frees the room of a request from waiting.
func (in *inbox) done(r *request) { in.bytes.Add(-r.size()) }

// bucket is a token bucket, kept as the time at which it is full again.
type bucket struct{ fullAt time.Time }

// take reports whether one more request is within the rate.
func (b *bucket) take(now time.Time) bool {
	const each = time.Second / requestsPerSecond
	if b.fullAt.Before(now) {
		b.fullAt = now
	}
	if b.fullAt.Sub(now) >= requestBurst*each {
		return false
	}
	b.fullAt = b.fullAt.Add(each)
	return true
}
