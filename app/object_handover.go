package app

import (
	"context"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
)

// build reads the name of a program's build, which becomes a part of a key.
func (req *request) build() string {
	build := req.text("build")
	if lock.CheckName(build) != nil {
		req.refuseValue(badRequest("build=%.80q: give 1 to %d letters, digits, or one of _ . @ -, and do not begin with . @ or -", build, lock.MaxNameBytes))
	}
	return build
}

// handOver holds a state or a seal, which storeHeld stores later. The call waits for the cluster only if the record of
// a running writer must be written, or with now=true.
func (a *objectAPI) handOver(ctx context.Context, req *request) (any, error) {
	key := heldKey{req.name, req.build()}
	first := req.flag("first")
	now := req.flag("now")
	has := req.text("has")
	o, at, err := a.findPosition(ctx, req)
	if err != nil {
		return nil, err
	}
	state := &heldState{key, heldCheckpoint, at, o.Born, req.body, req.process()}
	switch has {
	case api.HasState, api.HasNoNews, api.HasNoTime:
	case api.HasSeal:
		if len(req.body) == 0 || len(req.body) > api.MaxSealBytes || !utf8.Valid(req.body) {
			return nil, badRequest("a seal is a text of 1 to %d bytes", api.MaxSealBytes)
		}
		state.kind = heldSeal
	default:
		return nil, badRequest("has=%.80s: give state, seal, none or behind", has)
	}
	if a.held.isClosed() {
		return nil, errHandoverClosed()
	}
	// The record must say "running" before the caller sends a command. Otherwise a power cut could lose an outcome
	// without a trace.
	if first || !a.writer(key).Running {
		if err := a.beginWriter(ctx, &o, state, first); err != nil {
			return nil, readFailure(err) // the caller's command has not been sent yet
		}
	}
	if (has == api.HasState || has == api.HasSeal) && at.Number > o.Checkpoint.Number {
		a.held.hold(state, time.Now())
	}
	if !a.held.setComplete(key, has != api.HasNoTime) {
		return nil, errHandoverClosed()
	}
	if now {
		a.storeSlot(ctx, key)
	}
	return api.Position(at), nil
}

func errHandoverClosed() error {
	return fail(http.StatusServiceUnavailable, api.CodeStopping, "the agent stops; hand the state over when it runs again").retryAfter(retryNoLeaderMS)
}

// listWriters answers with an object and the records of its writers.
func (a *objectAPI) listWriters(ctx context.Context, req *request) (any, error) {
	if err := a.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	cluster, err := a.cluster.id(ctx)
	if err != nil {
		return nil, err
	}
	return lazy(func() (any, error) {
		// The records are read before the object, so that no seal is ahead of the object's commands.
		writers := a.writers(req.name)
		o, ok, _ := a.Objects.State.Get(req.name)
		if !ok {
			return nil, a.refusal(req.name, object.Absent)
		}
		return api.Writers{Object: DescribeObject(cluster, o, a.Store), Writers: writers, Self: string(a.Objects.Self), Following: a.held.following(req.name)}, nil
	}), nil
}

// want stores a wish, with which a starting program asks the running programs for their outcomes.
func (a *objectAPI) want(ctx context.Context, req *request) (any, error) {
	wanted := wish{Whole: req.flag("whole")}
	wanted.Number, _ = req.uint("number")
	if req.invalid != nil {
		return nil, req.invalid
	}
	o, err := a.find(ctx, req.name, func(o object.Object) bool { return o.Number() >= wanted.Number })
	if err != nil {
		return nil, err
	}
	if wanted.Number == 0 || wanted.Number > o.Number() {
		return nil, badRequest("number=%d: give the number of a command, 1 to %d", wanted.Number, o.Number())
	}
	// An unchanged wish is not written again, so that a program that systemd keeps restarting does not wear the
	// cards.
	if a.wanted(o.Name) == wanted {
		return a.show(ctx, o.Name)
	}
	if err := a.putHidden(ctx, wishKey(o.Name), wanted); err != nil {
		return nil, err
	}
	// Streams do not watch keys. This command changes nothing, and wakes them on all devices.
	if _, _, err := a.change(ctx, o.Name, object.Open(o.Name, o.Version, ""), a.cluster.submitOwn); err != nil {
		return nil, err
	}
	return a.show(ctx, o.Name)
}
