package app

import (
	"context"
	"errors"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/queue"
)

// storeJob commits a put, if its queue may grow.
//
// Clients take queue_full as final, but an earlier attempt with the same idempotency key may still be under way. So a
// refusal is committed under that key, too. The log decides which of the two counts, and the other gets key_reused.
func (q *queueAPI) storeJob(ctx context.Context, req *request, put queue.Command) (result queue.Result, err error) {
	var proposed bool
	lacking := q.admitJob(ctx, req.user(), put, func() error {
		proposed = true
		result, err = q.change(ctx, req, put)
		return err
	})
	switch {
	case proposed && isKeyReused(err):
		return q.refuseJob(ctx, req, put, queue.Full)
	case proposed:
		return result, err
	case errors.Is(lacking, errNoBytes):
		result, err = q.refuseJob(ctx, req, put, queue.Full)
	case errors.Is(lacking, fair.ErrNoRoom):
		result, err = q.refuseJob(ctx, req, put, queue.TooMany)
	default:
		return queue.Result{}, lacking
	}
	if isKeyReused(err) {
		return q.change(ctx, req, put)
	}
	return result, err
}

var errNoBytes = errors.New("the queue has had its share of the space")

// admitJob admits a new queue as its caller's, and the bytes of a job as its queue's. It returns fair.ErrNoRoom
// for the former, and errNoBytes for the latter.
func (q *queueAPI) admitJob(ctx context.Context, user []string, put queue.Command, propose func() error) error {
	name := put.Queue
	place := need{gate: &q.queueShares, user: user, cost: 1, name: name, grows: true}
	place.room = func() (free, held int) { return q.Queues.Room(name).Queues, 0 }
	place.exists = func() bool { return q.Queues.Room(name).Held > 0 }

	space := need{gate: &q.byteShares, user: []string{name}, cost: put.Cost()}
	space.exists = func() bool { return false }
	space.room = func() (free, held int) {
		room := q.Queues.Room(name)
		return room.Bytes, room.Held
	}
	return q.cluster.admit(ctx, place, func() error {
		err := q.cluster.admit(ctx, space, propose)
		if errors.Is(err, fair.ErrNoRoom) {
			return errNoBytes
		}
		return err
	})
}

// refuseJob always returns an error.
func (q *queueAPI) refuseJob(ctx context.Context, req *request, put queue.Command, why queue.Outcome) (queue.Result, error) {
	if req.key != "" {
		if _, err := q.change(ctx, req, put.Refusal()); err != nil {
			return queue.Result{}, err
		}
	}
	return queue.Result{Outcome: why}, queueRefusal(put, why)
}

func isKeyReused(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.Code == api.CodeKeyReused
}
