package app

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// prepareRead waits until the state is linearizable (thesis §6.4). For a stale read it
// waits only for the device's own log, and sets the header that says how stale the state may be.
func (s *Server) prepareRead(ctx context.Context, req *request) error {
	switch c := req.query["consistency"]; c {
	case "", "linearizable":
		if err := s.Node.Barrier(ctx); err != nil {
			return readFailure(err)
		}
	case "stale":
		if err := s.awaitReplay(ctx); err != nil {
			return err
		}
		contact := "unknown"
		if ago, ok := s.Node.LeaderContact(); ok {
			contact = strconv.FormatInt(ago.Milliseconds(), 10)
		}
		req.w.Header().Set(api.HeaderLeaderContact, contact)
		if s.hearsNoLeader() {
			req.w.Header().Set(api.HeaderNoLeader, "true")
		}
	default:
		return badRequest("consistency=%s: give stale or linearizable", c)
	}
	// The index is taken before the state is read, so the state is at least as new.
	req.w.Header().Set(api.HeaderApplied, strconv.FormatUint(uint64(s.Store.Applied()), 10))
	return nil
}

func (s *Server) get(ctx context.Context, req *request) (any, error) {
	if err := kv.CheckKey(req.name); err != nil {
		return nil, err
	}
	if err := s.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	it, ok := s.Store.Lookup(req.name)
	if !ok && req.w.Header().Get(api.HeaderNoLeader) != "" {
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "there is no key %q on this device, which hears no leader and may lack changes", req.name)
	}
	if !ok {
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "there is no key %q", req.name)
	}
	header := req.w.Header()
	header.Set(api.HeaderIndex, strconv.FormatUint(uint64(it.Index), 10))
	if it.Deadline != 0 {
		header.Set(api.HeaderExpiresIn, strconv.FormatInt(expiresIn(it, s.Node.ClusterTime()), 10))
	}
	if it.Ephemeral {
		header.Set(api.HeaderEphemeral, "true")
	}
	req.describe(bytesType, len(it.Value))
	return nil, req.sendSized(ctx, len(it.Value), func(out *output) error {
		_, err := out.Write(it.Value)
		return err
	})
}

// expiresIn returns the approximate remaining life of a key in milliseconds. It is 0 without a
// deadline and at least 1 with one.
func expiresIn(it kv.Item, now raft.Time) int64 {
	if it.Deadline == 0 {
		return 0
	}
	return int64(it.Deadline - min(now, it.Deadline-1))
}

func (s *Server) list(ctx context.Context, req *request) (any, error) {
	prefix, after := req.text("prefix"), req.text("after")
	limit, given := req.uint("limit")
	if req.invalid != nil {
		return nil, req.invalid
	}
	if given && (limit == 0 || limit > kv.MaxListItems) {
		return nil, badRequest("limit=%d: give 1 to %d, and go on with after=KEY", limit, kv.MaxListItems)
	}
	if err := s.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	keys := s.Store.Cursor(req.readable(prefix).After(after))
	defer keys.Close()
	req.w.Header().Set("Content-Type", jsonType)
	first := page{maxItems: cmp.Or(int(limit), kv.MaxListItems), maxBytes: kv.MaxListBytes}
	return nil, s.sendKeys(ctx, req, keys, first, asList(keys.Index()))
}

func (s *Server) put(ctx context.Context, req *request) (any, error) {
	if asOf, given := req.uint("as_of"); given {
		return s.putNewest(ctx, req, asOf)
	}
	if _, given := req.query["began"]; given {
		return nil, badRequest("began goes with as_of; give both as indexes, or leave both out")
	}
	var ttl kv.TTL
	if text, given := req.query["ttl"]; given {
		var err error
		if ttl, err = ttlOf(text); err != nil {
			return nil, err
		}
	}
	s.askedPuts.note(req.name, s.Store.Applied())
	return s.changeKey(ctx, req, func(ifIndex *uint64) ([]byte, error) {
		return kv.PutTTL(req.name, req.body, ttl, ifIndex)
	})
}

func (s *Server) delete(ctx context.Context, req *request) (any, error) {
	return s.changeKey(ctx, req, func(ifIndex *uint64) ([]byte, error) {
		return kv.Delete(req.name, ifIndex)
	})
}

// changeKey commits the command that encode returns, and sends the answer.
func (s *Server) changeKey(ctx context.Context, req *request, encode func(ifIndex *uint64) ([]byte, error)) (any, error) {
	var ifIndex *uint64
	if n, given := req.uint("if_index"); given {
		ifIndex = &n
	}
	command, err := encode(ifIndex)
	if err = errors.Join(req.invalid, err); err != nil {
		return nil, err
	}
	applied, result, err := s.commit(ctx, req, command)
	if err != nil {
		return nil, err
	}
	switch result.Outcome {
	case kv.Absent:
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "there is no key %q", req.name)
	case kv.CompareFailed:
		req.w.Header().Set(api.HeaderIndex, strconv.FormatUint(result.Index, 10))
		if result.Index == 0 {
			return nil, fail(http.StatusConflict, api.CodeCompareFailed, "the key %q is absent; it was not changed", req.name)
		}
		return nil, fail(http.StatusConflict, api.CodeCompareFailed,
			"the key %q last changed at index %d; it was not changed", req.name, result.Index)
	}
	return appliedAt(req, applied), nil
}

// commit proposes a command on keys. Outcomes that all such commands share are returned as errors.
func (s *Server) commit(ctx context.Context, req *request, command []byte) (envelope.Result, kv.Result, error) {
	command, err := s.fenced(ctx, req, command)
	if err != nil {
		return envelope.Result{}, kv.Result{}, err
	}
	applied, err := s.submit(ctx, req, command)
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
		held, _ := req.heldLock(req.query["lock"]) // fenced has checked it
		return envelope.Result{}, kv.Result{}, lockLost(held)
	case kv.Malformed:
		return envelope.Result{}, kv.Result{}, errors.New("this device could not read the command it proposed")
	}
	return applied, result, nil
}

func appliedAt(req *request, r envelope.Result) api.Applied {
	req.w.Header().Set(api.HeaderIndex, strconv.FormatUint(uint64(r.Index), 10))
	return api.Applied{Index: uint64(r.Index), Term: uint64(r.Term)}
}
