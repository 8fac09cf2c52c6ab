package app

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
)

// gateway is the way to the cluster for Server, queueAPI and objectAPI. It confirms reads (leaderwatch.go), commits
// commands (idempotency.go, fence.go), admits them within their user's share (shares.go), and raises the level
// (level.go). It owns the state of admission and the cached ID of the cluster.
type gateway struct {
	// Config is a pointer, because the owner of a Server may set its fields after New.
	*Config

	shares  *shares
	refused *lastRefusal
	knownID atomic.Pointer[string]
}

func newGateway(c *Config, refused *lastRefusal) *gateway {
	return &gateway{Config: c, shares: newShares(), refused: refused}
}

// id returns the ID of this device's cluster, or "" while it has none. A device that changes its
// cluster gets a new Server.
func (g *gateway) id(ctx context.Context) (string, error) {
	if id := g.knownID.Load(); id != nil {
		return *id, nil
	}
	status, err := g.Node.Status(ctx)
	id := status.Cluster.ID
	if id != "" {
		g.knownID.Store(&id)
	}
	return id, err
}

// prepareRead waits until the state is linearizable (thesis §6.4). For a stale read it
// waits only for the device's own log, and sets the header that says how stale the state may be.
func (g *gateway) prepareRead(ctx context.Context, req *request) error {
	switch c := req.query["consistency"]; c {
	case "", "linearizable":
		if err := g.Node.Barrier(ctx); err != nil {
			return readFailure(err)
		}
	case "stale":
		if err := g.awaitReplay(ctx); err != nil {
			return err
		}
		contact := "unknown"
		if ago, ok := g.Node.LeaderContact(); ok {
			contact = strconv.FormatInt(ago.Milliseconds(), 10)
		}
		req.w.Header().Set(api.HeaderLeaderContact, contact)
		if g.hearsNoLeader() {
			req.w.Header().Set(api.HeaderNoLeader, "true")
		}
	default:
		return badRequest("consistency=%s: give stale or linearizable", c)
	}
	// The index is taken before the state is read, so the state is at least as new.
	req.w.Header().Set(api.HeaderApplied, strconv.FormatUint(uint64(g.Store.Applied()), 10))
	return nil
}

// commit proposes a command on keys. Outcomes that all such commands share are returned as errors.
func (g *gateway) commit(ctx context.Context, req *request, command []byte) (envelope.Result, kv.Result, error) {
	fenced, err := g.fenced(ctx, req, command)
	if err != nil {
		return envelope.Result{}, kv.Result{}, err
	}
	essence, err := g.essenceOfFenced(ctx, req, command, fenced)
	if err != nil {
		return envelope.Result{}, kv.Result{}, err
	}
	applied, err := g.submitVariant(ctx, req, fenced, essence)
	if err != nil {
		return envelope.Result{}, kv.Result{}, err
	}
	result, err := kv.ParseResult(applied.Data)
	if err != nil {
		return envelope.Result{}, kv.Result{}, err
	}
	switch result.Outcome {
	case kv.StateFull:
		next := "delete something first"
		if req.key != "" {
			next += ", then try again with another Idempotency-Key"
		}
		return envelope.Result{}, kv.Result{}, fail(http.StatusInsufficientStorage, api.CodeStateFull,
			"the key/value state would exceed its limit of %d bytes; nothing was changed; %s", kv.MaxStateBytes, next)
	case kv.LockLost:
		held, _ := req.heldLock(req.query["lock"]) // fenced has checked the lock and the token
		return envelope.Result{}, kv.Result{}, lockLost(held)
	case kv.Malformed:
		return envelope.Result{}, kv.Result{}, errors.New("this device could not read the command it proposed")
	}
	return applied, result, nil
}

// submitOwn commits a command of the agent itself. The command gets no idempotency key, so it must be safe to repeat.
func (g *gateway) submitOwn(ctx context.Context, data []byte) (envelope.Result, error) {
	command, err := envelope.Command("", 0, data)
	if err != nil {
		return envelope.Result{}, err
	}
	return g.Node.Propose(ctx, command)
}
