package app

import (
	"context"
	"net/http"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/object"
)

// otherUploadWait is how long an upload waits while another checkpoint is being sent. After that time it helps with the
// pieces if the checkpoint is the same, and otherwise offers its own checkpoint again.
const otherUploadWait = 2 * time.Second

// findPosition returns an object, and the position in it that a request names.
func (a *objectAPI) findPosition(ctx context.Context, req *request) (o object.Object, at object.Position, err error) {
	at.Number, _ = req.uint("number")
	at.Lineage = req.text("lineage")
	if req.invalid != nil {
		return o, at, req.invalid
	}
	o, err = a.find(ctx, req.name, func(o object.Object) bool { return o.Number() >= at.Number })
	if err != nil {
		return o, at, err
	}
	cluster, err := a.cluster.id(ctx)
	switch {
	case err != nil:
	case at.Lineage != object.Lineage(cluster, o.Born):
		err = fail(http.StatusConflict, api.CodeUnknownPosition, "the object %q does not have the lineage %q; follow it again, and take its checkpoint", o.Name, at.Lineage)
	case at.Number == 0 || at.Number > o.Number():
		err = badRequest("number=%d: give the number of the last command in the state, 1 to %d", at.Number, o.Number())
	}
	return o, at, err
}

// holdSeal holds the body as a command, which storeHeld appends to the object later.
func (a *objectAPI) holdSeal(ctx context.Context, req *request) (any, error) {
	o, at, err := a.findPosition(ctx, req)
	if err != nil {
		return nil, err
	}
	a.held.hold(&heldState{heldKey{name: o.Name}, heldCommand, at, o.Born, req.body, req.process()}, time.Now())
	return a.show(ctx, o.Name)
}

// storeCheckpoint returns when the cluster has this checkpoint or a later one. With later=true it returns at once, and
// storeHeld stores the checkpoint.
func (a *objectAPI) storeCheckpoint(ctx context.Context, req *request) (any, error) {
	later := req.flag("later")
	o, at, err := a.findPosition(ctx, req)
	switch {
	case err != nil:
		return nil, err
	case later && len(req.body) > api.SmallStateBytes:
		return nil, bodyTooLarge(api.SmallStateBytes)
	case at.Number < o.Checkpoint.Number: // the cluster has a later checkpoint
	case later:
		a.held.hold(&heldState{heldKey{name: o.Name}, heldCheckpoint, at, o.Born, req.body, req.process()}, time.Now())
	default:
		upload := object.NewUpload(o.Name, o.Born, at.Number, a.Objects.Self, req.body)
		// An upload that ends with its caller would keep all other checkpoints out for object.AbandonAfter.
		uploading, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(req.timeout, maxCallTimeout))
		defer cancel()
		defer context.AfterFunc(req.stopping, cancel)()
		if err := a.uploadCheckpoint(uploading, o.Name, at.Number, upload, a.submitterFor(req)); err != nil {
			if failureOf(err).Code == api.CodeStateDiffers {
				// The process's held states have grown from the state that differs, so they must not be stored either.
				a.held.drop(o.Name, req.process())
			}
			return nil, err
		}
	}
	return a.show(ctx, o.Name)
}

func (a *objectAPI) uploadCheckpoint(ctx context.Context, name string, number uint64, upload object.Upload, submit submitter) (err error) {
	for r := (object.Result{Outcome: object.Busy}); r.Outcome != object.Done; {
		if r, _, err = a.change(ctx, name, upload.Next(r, min(restorePiece, a.MaxValueBytes)), submit); err != nil {
			return err
		}
		if r.Outcome != object.Busy && r.Outcome != object.Underway {
			continue
		}
		// Underway means that the other upload has the same checksum, so its success is enough. After Busy the
		// checkpoint is offered again, so that the cluster compares the checksums.
		if a.awaitCheckpoint(ctx, name, number, r.Outcome) && r.Outcome == object.Underway {
			break
		}
	}
	return nil
}

// awaitCheckpoint waits while another checkpoint is being sent. It reports whether the stored checkpoint covers the
// command with this number.
func (a *objectAPI) awaitCheckpoint(ctx context.Context, name string, number uint64, after object.Outcome) bool {
	ctx, cancel := context.WithTimeout(ctx, otherUploadWait)
	defer cancel()
	for {
		o, _, changed := a.Objects.State.Get(name)
		if o.Checkpoint.Number >= number || (after == object.Busy && !a.Objects.State.Receiving()) {
			return o.Checkpoint.Number >= number
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
