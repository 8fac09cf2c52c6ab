package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// Waits before a retry that the agent recommends to callers, in milliseconds.
const (
	retryNoLeaderMS = 500 // about the length of an election
	retryBusyMS     = 200
	retryDiskFullMS = 10_000 // a person has to free disk space
)

// failure is an answer that reports an error.
type failure struct {
	status int
	api.ErrorDetail
}

func (f *failure) Error() string { return f.Message }

func fail(status int, code, format string, args ...any) *failure {
	return &failure{status, api.ErrorDetail{Code: code, Message: fmt.Sprintf(format, args...)}}
}

// retryAfter adds the wait that the agent recommends before a retry, in milliseconds.
func (f *failure) retryAfter(ms int) *failure {
	f.RetryAfterMS = ms
	return f
}

// tooMany is the answer to a request beyond a limit.
func tooMany(format string, args ...any) *failure {
	return fail(http.StatusTooManyRequests, api.CodeTooMany, format, args...).retryAfter(retryBusyMS)
}

func badRequest(format string, args ...any) *failure {
	return fail(http.StatusBadRequest, api.CodeBadRequest, format, args...)
}

// mayTakeEffect is the advice after a change with an unknown outcome.
const mayTakeEffect = "it may still take effect: look before you repeat it (with an Idempotency-Key you could just repeat it)"

// known maps expected errors to answers on the socket. The first match counts.
var known = []struct {
	err     error
	status  int
	code    string
	retryMS int
	next    string // the advice that follows the error's own text
}{
	{raft.ErrOutcomeUnknown, http.StatusGatewayTimeout, api.CodeOutcomeUnknown, 0,
		mayTakeEffect},
	{raft.ErrNoLeader, http.StatusServiceUnavailable, api.CodeNoLeader, retryNoLeaderMS,
		"surely not applied; try again, and see edgeraft status if it lasts"},
	{raft.ErrNotLeader, http.StatusServiceUnavailable, api.CodeNoLeader, retryNoLeaderMS,
		"surely not applied; try again, or ask the leader that edgeraft status names"},
	{raft.ErrNotFounded, http.StatusServiceUnavailable, api.CodeNotFounded, 0,
		"found one with edgeraft init, or join one with edgeraft join"},
	{raft.ErrRemoved, http.StatusServiceUnavailable, api.CodeRemoved, 0,
		"use another device, or admit this one again (edgeraft status says how)"},
	{raft.ErrStopped, http.StatusServiceUnavailable, api.CodeStopping, retryNoLeaderMS,
		"surely not applied; try again when it runs, or on another device"},
	{raft.ErrBusy, http.StatusTooManyRequests, api.CodeTooMany, retryBusyMS,
		"surely not applied; try again, more slowly"},
	{raft.ErrLogFull, http.StatusInsufficientStorage, api.CodeLogFull, 0,
		"surely not applied; see edgeraft status"},
	{raft.ErrDiskFull, http.StatusInsufficientStorage, api.CodeDiskFull, retryDiskFullMS,
		"surely not applied; make room on the leader's disk, or on another voter's (edgeraft status there says how much), and try again"},
	{raft.ErrTooLarge, http.StatusRequestEntityTooLarge, api.CodeTooLarge, 0,
		"send less at once"},
	{raft.ErrAlreadyFounded, http.StatusConflict, api.CodeConflict, 0,
		"see edgeraft status"},
	{raft.ErrFounding, http.StatusConflict, api.CodeConflict, 0,
		"edgeraft status says what it waits for; to found one on this device alone, remove bootstrap_expect and restart the agent"},
	{raft.ErrNoSuccessor, http.StatusConflict, api.CodeConflict, 0,
		"see edgeraft members list"},
	{raft.ErrChangePending, http.StatusConflict, api.CodeConflict, retryNoLeaderMS,
		"try again when it is"},
	{raft.ErrBehind, http.StatusConflict, api.CodeConflict, retryNoLeaderMS,
		"try again when it is"},
	{raft.ErrNoQuorum, http.StatusConflict, api.CodeNoQuorum, 0,
		"start the missing device, or remove it first (edgeraft members list)"},
	{raft.ErrBadChange, http.StatusConflict, api.CodeConflict, 0,
		"see edgeraft members list"},
	{ErrRefused, http.StatusConflict, api.CodeConflict, 0, ""},
	{ErrBadKey, http.StatusBadRequest, api.CodeBadRequest, 0,
		"give the text that edgeraft invite prints on a member"},
	{ErrKeysInUse, http.StatusConflict, api.CodeConflict, 0,
		"see edgeraft status"},
	{kv.ErrBadKey, http.StatusBadRequest, api.CodeBadRequest, 0, ""},
	{kv.ErrBadTxn, http.StatusBadRequest, api.CodeBadRequest, 0, ""},
	{kv.ErrBadTTL, http.StatusBadRequest, api.CodeBadRequest, 0, ""},
	{ErrBadService, http.StatusBadRequest, api.CodeBadRequest, 0, ""},
	{ErrUpgradeNeeded, http.StatusConflict, api.CodeUpgradeNeeded, 0, ""},
	{lock.ErrChanged, http.StatusConflict, api.CodeCompareFailed, 0, "try again"},
	{lock.ErrPinned, http.StatusConflict, api.CodeLockPinned, 0, "first type: sudo edgeraft service unpin NAME"},
	{lock.ErrNotFree, http.StatusConflict, api.CodeLockHeld, retryBusyMS, ""},
	{lock.ErrLost, http.StatusConflict, api.CodeLockLost, 0, "see edgeraft locks"},
	{lock.ErrNoWaiter, http.StatusConflict, api.CodeNoWaiter, 0, ""},
	{lock.ErrTooMany, http.StatusInsufficientStorage, api.CodeStateFull, 0, "surely not applied; see edgeraft locks"},
	{lock.ErrBadCommand, http.StatusBadRequest, api.CodeBadRequest, 0, ""},
	{queue.ErrBadCommand, http.StatusBadRequest, api.CodeBadRequest, 0, ""},
	{backup.ErrNoBackup, http.StatusBadRequest, api.CodeBadRequest, 0,
		"nothing was changed; send a file that edgeraft backup made"},
	{backup.ErrVersion, http.StatusBadRequest, api.CodeBadRequest, 0, "nothing was changed"},
	{backup.ErrDamaged, http.StatusBadRequest, api.CodeBadRequest, 0, "nothing was changed"},
	{kv.ErrTooLarge, http.StatusRequestEntityTooLarge, api.CodeTooLarge, 0,
		"send less at once"},
	// The errors of a context come last. An error that also tells the outcome of the proposal is
	// more precise. A context error alone leaves the outcome open.
	{context.DeadlineExceeded, http.StatusGatewayTimeout, api.CodeOutcomeUnknown, 0,
		"no answer in time; " + mayTakeEffect},
	{context.Canceled, http.StatusGatewayTimeout, api.CodeOutcomeUnknown, 0,
		"the request ended first; " + mayTakeEffect},
}

// failureOf returns the answer for an error.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	for _, k := range known {
		if !errors.Is(err, k.err) {
			continue
		}
		f := fail(k.status, k.code, "%v", err).retryAfter(k.retryMS)
		if k.next != "" {
			f.Message += "; " + k.next
		}
		return f
	}
	return fail(http.StatusInternalServerError, api.CodeInternal, "%v; see the agent's log", err)
}

// readFailure is failureOf for calls that change nothing. Where the outcome of a change would be
// unknown, a read only found no quorum in time.
func readFailure(err error) error {
	if errors.Is(err, raft.ErrOutcomeUnknown) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return fail(http.StatusServiceUnavailable, api.CodeNoLeader,
			"%v: no leader with a quorum confirmed the read in time; try again, or read with consistency=stale", err).retryAfter(retryNoLeaderMS)
	}
	return err
}
