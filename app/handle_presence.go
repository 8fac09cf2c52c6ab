package app

import (
	"context"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// putNewest serves a put with ?as_of=N, whose body is the value that the caller knew at index N. It ties the key to the
// caller's lock, and a value that was put after N wins over the body. The call reveals no value, so it needs no right
// to read.
//
// A caller that has started without a leader learns N late. It also sends ?began=, which is this device's applied index
// at the caller's start.
func (s *Server) putNewest(ctx context.Context, req *request, asOf uint64) (any, error) {
	began, given := req.uint("began")
	if !given {
		began = asOf
	}
	if err := req.checkAsOf(); err != nil {
		return nil, err
	}
	for {
		if err := s.Node.Barrier(ctx); err != nil {
			return nil, readFailure(err)
		}
		value, index := s.newestValue(req.name, req.body, asOf, raft.Index(began))
		// The put compares the index of the key. Otherwise it could overwrite a value that was put after the lookup.
		answer, err := s.changeKey(ctx, req, func(*uint64) ([]byte, error) { return kv.PutTTL(req.name, value, 0, &index) })
		if err == nil || failureOf(err).Code != api.CodeCompareFailed {
			return answer, err
		}
	}
}

func (req *request) checkAsOf() error {
	_, compares := req.query["if_index"]
	_, expires := req.query["ttl"]
	switch {
	case !req.flag("ephemeral"):
		return badRequest("as_of is for ephemeral keys: add lock, token and ephemeral=true, or use if_index")
	case compares || expires:
		return badRequest("as_of goes with neither if_index nor ttl; leave them out")
	case req.key != "":
		return badRequest("a put with as_of is safe to repeat; leave the %s out", api.HeaderKey)
	}
	return req.invalid
}

// newestValue returns the last value that a key was given after the index asOf, or else known. index is the key's last
// change, or 0 if the key is missing.
func (s *Server) newestValue(key string, known []byte, asOf uint64, began raft.Index) (value []byte, index uint64) {
	it, exists := s.Store.Lookup(key)
	switch {
	case !exists:
		return s.History.lastPut(key, asOf, known), 0
	case uint64(it.Index) > asOf, it.Index > began && s.askedPuts.since(key, began):
		return it.Value, uint64(it.Index)
	}
	return known, uint64(it.Index)
}

// lastPut returns the value of the newest put of a key after an index. If the History has no such put, the result is
// fallback.
func (h *History) lastPut(key string, after uint64, fallback []byte) []byte {
	value := fallback
	for end := h.newest(); after < end; {
		b, err := h.read(after + 1)
		if err != nil {
			// The History has dropped these changes, so the search goes on with the oldest change that is left.
			after = failureOf(err).ResumeFrom - 1
			continue
		}
		for _, c := range b.changes {
			for _, e := range c.Events {
				if e.Kind == kv.EventPut && e.Key == key {
					value = e.Value
				}
			}
		}
		after = b.next - 1
	}
	return value
}
