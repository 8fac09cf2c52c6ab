package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/raft"
)

// readKey reads the headers Idempotency-Key and Edgeraft-Key-Since.
func (req *request) readKey(e endpoint) error {
	keys, sinces := req.r.Header.Values(api.HeaderKey), req.r.Header.Values(api.HeaderKeySince)
	switch {
	case len(keys) == 0 && len(sinces) == 0:
		return nil
	case len(keys) == 0:
		return badRequest("%s goes with an %s, and there is none", api.HeaderKeySince, api.HeaderKey)
	case len(keys) > 1 || len(sinces) > 1:
		return badRequest("%s and %s can be given once", api.HeaderKey, api.HeaderKeySince)
	case keys[0] == "" || len(keys[0]) > envelope.MaxKeyBytes:
		return badRequest("an %s has 1 to %d bytes, this one %d", api.HeaderKey, envelope.MaxKeyBytes, len(keys[0]))
	case e.repeatable && len(sinces) > 0:
		return badRequest("this call takes no %s, because its keys are not stored", api.HeaderKeySince)
	case !e.keyed && !e.repeatable:
		return badRequest("this call takes no %s, since a repetition could do it once more", api.HeaderKey)
	}
	req.key = req.scopedKey(keys[0])
	if len(sinces) == 0 {
		return nil
	}
	n, err := strconv.ParseUint(sinces[0], 10, 64)
	if err != nil || n == 0 {
		return badRequest("%s: %s: give an index, 1 or more, that you had seen before you used the key", api.HeaderKeySince, sinces[0])
	}
	req.since = raft.Index(n)
	return nil
}

// submit commits a command of the key/value state. With an idempotency key it takes
// effect once.
func (g *gateway) submit(ctx context.Context, req *request, data []byte) (envelope.Result, error) {
	return g.submitVariant(ctx, req, data, nil)
}

// submitVariant is submit for a command whose repetitions may share only an essence.
func (g *gateway) submitVariant(ctx context.Context, req *request, data, essence []byte) (envelope.Result, error) {
	command, err := envelope.Variant(req.key, req.since, data, essence)
	if err != nil {
		return envelope.Result{}, err
	}
	r, err := g.proposeKeyed(ctx, req, command)
	if err != nil {
		return envelope.Result{}, err
	}
	if r.Repeated {
		req.setHeader(api.HeaderRepeated, "true")
	}
	return r, refusal(r)
}

// keyedNode is a Node that shows its table of idempotency keys.
type keyedNode interface{ KeyTable() *envelope.App }

func (g *gateway) knowsKey(key string) bool {
	node, showsKeys := g.Node.(keyedNode)
	return showsKeys && node.KeyTable().Knows(key)
}

// proposeKeyed admits the key of a request. One with since needs no share, because it may be forgotten at any time.
func (g *gateway) proposeKeyed(ctx context.Context, req *request, command []byte) (envelope.Result, error) {
	propose := func() (envelope.Result, error) { return g.Node.Propose(ctx, command) }
	if req.key != "" && req.since == 0 {
		return g.admitKey(ctx, req.writer(), req.key, propose)
	}
	return propose()
}

// AdmitOwnKey calls propose, unless the program that contains this agent has had its share of the idempotency keys.
// An empty key needs no room.
func (s *Server) AdmitOwnKey(ctx context.Context, key string, propose func() (envelope.Result, error)) (envelope.Result, error) {
	return s.cluster.admitKey(ctx, []string{"the agent's program"}, key, propose)
}

// admitKey admits a command whose key must be kept for an hour.
func (g *gateway) admitKey(ctx context.Context, user []string, key string, propose func() (envelope.Result, error)) (r envelope.Result, err error) {
	node, showsKeys := g.Node.(keyedNode)
	if !showsKeys || key == "" {
		return propose()
	}
	table := node.KeyTable()
	n := need{gate: &g.shares.keys, user: user, cost: 1, until: g.Node.ClusterTime() + envelope.KeepAtLeast}
	n.exists = func() bool { return table.Knows(key) }
	n.room = func() (free, held int) {
		free, _ = table.Room(g.Node.ClusterTime())
		return free, 0
	}
	err = g.admit(ctx, n, func() (err error) {
		r, err = propose()
		return err
	})
	if !errors.Is(err, fair.ErrNoRoom) {
		return r, err
	}
	now := g.Node.ClusterTime()
	_, wait := table.Room(now)
	g.shares.keysRefusedUntil.Store(uint64(now + wait))
	return envelope.Result{Status: envelope.TooManyKeys, RetryAfter: wait}, nil
}

// KeysRefusedUntil returns the cluster time at which the program that was last refused an idempotency key may find room.
func (s *Server) KeysRefusedUntil() raft.Time {
	return raft.Time(s.cluster.shares.keysRefusedUntil.Load())
}

// refusal returns the error for a command that had no effect, and nil for an applied command.
func refusal(r envelope.Result) error {
	var f *failure
	switch r.Status {
	case envelope.Applied:
		return nil
	case envelope.KeyReused:
		f = fail(http.StatusConflict, api.CodeKeyReused,
			"this %s belongs to another change, made at index %d; this one was not made; give each change a key of its own", api.HeaderKey, r.Index)
	case envelope.KeyForgotten:
		f = fail(http.StatusConflict, api.CodeKeyForgotten,
			"the cluster has forgotten the keys that were used up to index %d, and by its %s this may be one of them, so the change may have been made before; read the value, and if the change is missing, repeat it with a new key",
			r.Index, api.HeaderKeySince)
	case envelope.TooManyKeys:
		f = fail(http.StatusTooManyRequests, api.CodeTooManyKeys,
			"the cluster has no room for a further idempotency key of this program, because it keeps each for an hour; surely not applied; try again in %v; a program that sends many keys of its own should put more into each change, or leave the keys to edgeraft's client",
			(time.Duration(r.RetryAfter) * time.Millisecond).Round(time.Second))
	case envelope.SinceAhead:
		f = badRequest("%s: %d is ahead of the log; give an index that you had seen in this cluster before you used the key", api.HeaderKeySince, r.Index)
	case envelope.RestoreBusy:
		f = fail(http.StatusConflict, api.CodeConflict,
			"another restore is under way in this cluster, or was broken off; nothing was changed; try again when it is done, or in %v, when it counts as given up if it does not go on",
			(time.Duration(r.RetryAfter) * time.Millisecond).Round(time.Second))
	case envelope.RestoreGone:
		f = fail(http.StatusConflict, api.CodeConflict,
			"this restore was given up meanwhile, since it made no progress for too long; nothing was changed; try again")
	case envelope.RestoreNoRoom:
		f = fail(http.StatusConflict, api.CodeConflict,
			"this cluster and the backup have more idempotency keys of their last hour than one cluster has room for; nothing was restored; restore into a new cluster, or stop the programs that send keys of their own and try again in %v",
			(time.Duration(r.RetryAfter) * time.Millisecond).Round(time.Second))
	case envelope.RestoreUnreadable:
		f = badRequest("the backup is whole, but its state cannot be read by the version of edgeraft that runs here; nothing was changed; restore it with the version that made it, or a later one")
	default:
		return fmt.Errorf("nothing was changed: %v", r.Status)
	}
	f.RetryAfterMS = int(r.RetryAfter)
	return f
}

// keyedFailure adds advice to an error: a change with a key and an unknown outcome can be repeated.
func (req *request) keyedFailure(err error) error {
	if err == nil || req.key == "" {
		return err
	}
	f := failureOf(err)
	if f.Code == api.CodeOutcomeUnknown {
		f.Message = err.Error() + "; it may have taken effect or may yet: repeat it with the same " + api.HeaderKey
		f.RetryAfterMS = retryNoLeaderMS
	}
	return f
}
