package app

import (
	"cmp"
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/queue"
)

// adviceForRefusal has the command that explains each refusal of a put.
var adviceForRefusal = map[queue.Outcome]string{queue.Full: "edgeraft status", queue.TooMany: "edgeraft queue list"}

// readPut returns the checked command of a put.
func (q *queueAPI) readPut(req *request, values [][]byte) (queue.Command, error) {
	put := queue.Command{
		Kind: queue.Put, Queue: req.name, Value: values[0], More: values[1:], Attempts: api.DefaultAttempts,
		Ordered: req.flag("ordered"), After: req.milliseconds("after", "0s"), Within: req.milliseconds("within", "0s"),
	}
	// The request may be a repetition, or may have waited in the socket. So only the caller knows when the time up to
	// the deadline began.
	firstTry := req.milliseconds("uptime", "0s")
	if attempts, given := req.uint("attempts"); given {
		put.Attempts = attempts
	}
	if req.invalid != nil {
		return put, req.invalid
	}
	if text, given := req.query["within"]; given && put.Within == 0 {
		return put, badRequest("within=%s: no job can begin in that time; leave it out for a job without a deadline", text)
	}
	if hasTimes := put.After != 0 || put.Within != 0; hasTimes && q.Clocks != nil {
		put.Stamp = new(q.Clocks.Now())
		put.Lag = put.Stamp.Time - min(put.Stamp.Time, cmp.Or(firstTry, put.Stamp.Time))
	}
	_, err := put.Encode()
	return put, err
}

// timed prepares the jobs of a command for their proposal. It notes how long the jobs have waited on this device, and
// makes the other devices follow the clock of their deadlines.
func (q *queueAPI) timed(ctx context.Context, c queue.Command) queue.Command {
	if q.Clocks == nil {
		return c
	}
	if slices.ContainsFunc(c.Puts(), func(put queue.Command) bool { return put.Within != 0 }) {
		q.Clocks.Share(ctx)
	}
	noteWait := func(put *queue.Command) {
		if put.Stamp != nil {
			put.Waited = min(q.Clocks.SurelyPassed(*put.Stamp), queue.MaxWait)
		}
	}
	noteWait(&c)
	c.Jobs = slices.Clone(c.Jobs)
	for i := range c.Jobs {
		noteWait(&c.Jobs[i])
	}
	return c
}

func (q *queueAPI) put(ctx context.Context, req *request) (any, error) {
	return q.putValues(ctx, req, [][]byte{req.body})
}

func (q *queueAPI) putBatch(ctx context.Context, req *request, batch api.Batch) (any, error) {
	values, err := valuesOf(batch, q.MaxValueBytes)
	if err != nil {
		return nil, err
	}
	return q.putValues(ctx, req, values)
}

// putValues stores a job for each value. It stores either all jobs or none.
func (q *queueAPI) putValues(ctx context.Context, req *request, values [][]byte) (any, error) {
	viaOutbox := req.flag("outbox")
	put, err := q.readPut(req, values)
	if err != nil {
		return nil, err
	}
	if viaOutbox {
		return q.putViaOutbox(ctx, req, put)
	}
	if err := q.checkKeyIsNotInOutbox(req.key); err != nil {
		return nil, err
	}
	result, err := q.storeJob(ctx, req, put)
	if err == nil || q.isUnreported(req.name, result.Outcome) {
		req.refusals.note("queue "+req.name, err, adviceForRefusal[result.Outcome])
	}
	return api.Queued{ID: result.ID}, err
}

// isUnreported reports whether a put has found no room, although the status shows no such full queue.
func (q *queueAPI) isUnreported(name string, outcome queue.Outcome) bool {
	if outcome != queue.Full && outcome != queue.TooMany {
		return false
	}
	return !slices.ContainsFunc(q.Queues.Summaries(), func(sum queue.Summary) bool { return sum.Name == name && sum.Full })
}
