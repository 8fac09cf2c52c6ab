package app

import (
	"context"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// fenced adds the condition of ?lock= and ?token= to a command on keys, if the request has one.
func (g *gateway) fenced(ctx context.Context, req *request, command []byte) ([]byte, error) {
	name, hasLock := req.query["lock"]
	_, hasToken := req.query["token"]
	ephemeral := req.flag("ephemeral")
	if !hasLock && !hasToken && !ephemeral {
		return command, req.invalid
	}
	held, err := g.storedLock(ctx, req, name)
	if err != nil {
		return nil, err
	}
	command, err = kv.Fenced(command, kv.Fence{Lock: held.Name, Token: held.Token, Ephemeral: ephemeral})
	if err != nil {
		return nil, err
	}
	return command, g.needLevel(ctx, lock.LevelQueues)
}

// essenceOfFenced returns what identifies a fenced change under its idempotency key, or nil for any other change. The
// fence is left out, because a program that restarts repeats its change with a new token. An ephemeral key has gone
// with the old token, so its put is another change.
func (g *gateway) essenceOfFenced(ctx context.Context, req *request, unfenced, fenced []byte) ([]byte, error) {
	if _, isFenced := req.query["lock"]; !isFenced || req.key == "" {
		return nil, nil
	}
	hasLevel := func() bool { return g.Locks.State().Level() >= lock.LevelSubscriptions }
	// An agent that has just started may know an old level, and would then take a repetition for another change.
	if !hasLevel() {
		if err := g.Node.Barrier(ctx); err != nil || !hasLevel() {
			return nil, readFailure(err)
		}
	}
	if req.flag("ephemeral") {
		return fenced, nil
	}
	return unfenced, nil
}

// heldLock combines the name of a lock or session with the token in the request, and checks both.
func (req *request) heldLock(name string) (lock.Held, error) {
	token, given := req.uint("token")
	switch {
	case req.invalid != nil:
		return lock.Held{}, req.invalid
	case name == "":
		return lock.Held{}, badRequest("lock is missing: give the name of a lock that you hold, and its token")
	case !given:
		return lock.Held{}, badRequest("token is missing: give the one that came with the lock")
	}
	return lock.Held{Name: name, Token: raft.Index(token)}, lock.CheckNameOrSession(name)
}

func lockLost(held lock.Held) error {
	return fail(http.StatusConflict, api.CodeLockLost, "the lock %s is not held with the token %d; nothing was changed; acquire it anew", held.Name, held.Token)
}
