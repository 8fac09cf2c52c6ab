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

func (s *Server) get(ctx context.Context, req *request) (any, error) {
	if err := kv.CheckKey(req.name); err != nil {
		return nil, err
	}
	if err := s.cluster.prepareRead(ctx, req); err != nil {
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
	if err := s.cluster.prepareRead(ctx, req); err != nil {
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
	applied, result, err := s.cluster.commit(ctx, req, command)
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

func appliedAt(req *request, r envelope.Result) api.Applied {
	req.w.Header().Set(api.HeaderIndex, strconv.FormatUint(uint64(r.Index), 10))
	return api.Applied{Index: uint64(r.Index), Term: uint64(r.Term)}
}
