package stream

import (
	"context"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
)

var errNoStream = errors.New("the stream has ended")

// StoreError is an error after which the Store must be closed.
type StoreError struct{ error }

func (e StoreError) Unwrap() error { return e.error }

func asStoreError(err error) error {
	if err == nil {
		return nil
	}
	return StoreError{err}
}

// Sink takes versions without keeping a copy of the folders. It gets no tree.Move.
type Sink interface {
	Begin(used int64) error
	Index() *tree.Index
	Receive(ops []tree.Op) error
	Commit(sums tree.Sums) error
}

// Receiver answers the calls of senders. A new stream ends the last one. It is not safe for concurrent use.
type Receiver struct {
	Store *store.Store
	Sink  Sink // in place of a Store; its errors are StoreErrors, too
	// Accept returns an error unless the device may send this stream.
	Accept func(ctx context.Context, from string, o Offer) error
	// Unpaced, if not nil, reports whether nothing paces the link to a device. It then gets a window of one call.
	Unpaced func(ctx context.Context, from string) bool
	Wear    *Wear

	safe        takeover.Version
	from        string
	offer       Offer
	index       *tree.Index // of the Store when the stream began
	stream, seq uint64
	answered    []byte   // to seq
	unlisted    []string // paths
	window      int
	early       map[uint64][]byte // compressed batches that wait for earlier ones, by Seq; fewer than window
	buffer      []byte            // for the body of a request
}

// Serve answers one call. It keeps no part of message.
func (r *Receiver) Serve(ctx context.Context, from string, message []byte) ([]byte, error) {
	var req request
	compressed, err := decodeHead(message, &req)
	if err != nil {
		return nil, err
	}
	known := from == r.from && req.Stream == r.stream
	switch {
	case known && (r.index == nil || r.index != r.present()):
		return nil, errNoStream
	case known && req.Seq == r.seq:
		return r.answered, nil
	case known && req.Seq == r.seq+1:
		return r.serveInOrder(ctx, req, compressed)
	case known && req.onlyOps() && req.Seq <= r.seq+uint64(r.window):
		if req.Seq > r.seq {
			r.early[req.Seq] = append(bulk.Get(len(compressed))[:0], compressed...)
		}
		return encode(answer{}, nil)
	case known || req.Kind != kindOffer:
		return nil, errNoStream
	}
	a, err := r.begin(ctx, from, req)
	if err != nil {
		return nil, err
	}
	return r.answer(req, a, nil)
}

// serveInOrder handles the next request, and then the batches that have waited for it.
func (r *Receiver) serveInOrder(ctx context.Context, req request, compressed []byte) (answered []byte, err error) {
	answered, err = r.serveNext(ctx, req, compressed)
	for err == nil {
		seq := r.seq + 1
		batch, waiting := r.early[seq]
		if !waiting {
			return answered, nil
		}
		delete(r.early, seq)
		answered, err = r.serveNext(ctx, request{Kind: kindOps, Seq: seq}, batch)
		bulk.Put(batch)
	}
	r.End()
	return nil, err
}

func (r *Receiver) serveNext(ctx context.Context, req request, compressed []byte) (_ []byte, err error) {
	if r.buffer, err = tree.ExpandInto(r.buffer, compressed); err != nil {
		return nil, err
	}
	a, body, err := r.handle(ctx, req, r.buffer)
	if err != nil {
		return nil, err
	}
	return r.answer(req, a, body)
}

func (r *Receiver) answer(req request, a answer, body []byte) (_ []byte, err error) {
	if r.Sink == nil {
		a.MovesFrom = r.Store.MovesFrom()
	}
	r.seq = req.Seq
	r.answered, err = encode(a, body)
	return r.answered, err
}

func (r *Receiver) begin(ctx context.Context, from string, req request) (answer, error) {
	o := req.Offer
	if err := r.Accept(ctx, from, o); err != nil {
		return answer{}, err
	}
	if err := r.prepare(ctx, o); err != nil {
		return answer{}, err
	}
	*r = Receiver{Store: r.Store, Sink: r.Sink, Accept: r.Accept, Unpaced: r.Unpaced, Wear: r.Wear, from: from, offer: o, stream: req.Stream, index: r.present()}
	if r.index == nil {
		return answer{}, errNoStream
	}
	r.window = min(max(req.Window, 0), MaxWindow)
	if r.Unpaced != nil && r.Unpaced(ctx, from) {
		r.window = min(r.window, 1)
	}
	r.early = map[uint64][]byte{}
	return answer{Sums: r.index.Sums(), Window: r.window}, nil
}

func (r *Receiver) present() *tree.Index {
	if r.Sink != nil {
		return r.Sink.Index()
	}
	return r.Store.Index()
}

func (r *Receiver) prepare(ctx context.Context, o Offer) error {
	if r.Sink != nil {
		return asStoreError(r.Sink.Begin(o.Used))
	}
	// The version on which a holder has started becomes a restore point.
	if r.Store.Behind() && r.Store.Copy().Version.Live() != o.Run {
		if err := r.Store.Checkpoint(ctx); err != nil {
			return StoreError{err}
		}
	}
	if !r.Store.Scanned(o.ID) {
		return errNoStream
	}
	if err := r.Store.TakeStarts(ctx, o.Starts); err != nil {
		return StoreError{err}
	}
	if !r.Store.Scanned(o.ID) {
		return errNoStream
	}
	if err := r.Store.Begin(ctx, o.Used, takeover.Diverged(r.Store.Copy(), o.ID, o.Run.Token, o.Base)); err != nil {
		return StoreError{err}
	}
	return nil
}

func (r *Receiver) handle(ctx context.Context, req request, body []byte) (a answer, _ []byte, err error) {
	switch req.Kind {
	case kindGroups:
		body, err = r.compareGroups(wordsOf(body))
		return a, body, err
	case kindList:
		a.Contents, body = r.list()
		return a, body, nil
	case kindHashes:
		body, err = r.compareSegments(string(req.Path), int64(req.Segment), wordsOf(body))
		return a, body, err
	case kindOps:
		err = r.receive(ctx, req, body)
		return answer{Worn: r.Wear.High(), Packing: r.Store != nil && r.Store.States().Interrupted()}, nil, err
	}
	return a, nil, fmt.Errorf("%w: request %.20q", tree.ErrMalformed, req.Kind)
}

func (r *Receiver) compareGroups(theirs []uint64) (differing []byte, err error) {
	if len(theirs) != groups {
		return nil, tree.ErrMalformed
	}
	own := groupSums(r.index.All())
	for group := range own {
		if own[group] != theirs[group] {
			differing = appendWords(differing, uint64(group))
		}
	}
	r.unlisted = nil
	for p := range r.index.Paths() {
		if group := groupOf(p); own[group] != theirs[group] {
			r.unlisted = append(r.unlisted, p)
		}
	}
	return differing, nil
}

func (r *Receiver) list() (contents, puts []byte) {
	var batch tree.Batch
	for len(r.unlisted) > 0 && len(batch.Bytes) < listBytes {
		e := r.index.Get(r.unlisted[0])
		batch.Add(tree.Op{Verb: tree.Put, Path: r.unlisted[0], Meta: e.Listed()})
		contents = appendWords(contents, e.Hashes.Sum())
		r.unlisted = r.unlisted[1:]
	}
	return contents, batch.Bytes
}

func (r *Receiver) compareSegments(p string, first int64, theirs []uint64) (differing []byte, err error) {
	e := r.index.Get(p)
	if e == nil || len(theirs) > hashSegments {
		return nil, tree.ErrMalformed
	}
	for i, sum := range theirs {
		segment := first + int64(i)
		if e.Hashes.SegmentSum(segment) == sum {
			continue
		}
		differing = appendWords(differing, uint64(i))
		for n := range int64(tree.SegmentBlocks) {
			differing = appendWords(differing, e.Hashes.At(segment*tree.SegmentBlocks+n))
		}
	}
	return differing, nil
}

func (r *Receiver) receive(ctx context.Context, req request, batch []byte) error {
	r.unlisted = nil
	ops, err := tree.Decode(batch)
	if err != nil {
		return err
	}
	if r.Sink != nil {
		return asStoreError(r.feedSink(ops, req.Commit))
	}
	if c := req.Commit; c != nil {
		own := r.Store.Copy()
		if c.Version.Live() != r.offer.Run || (own.Whole && own.ID == c.ID && c.Version.Before(own.Version)) {
			return fmt.Errorf("%w: an outdated snapshot", tree.ErrMalformed)
		}
	}
	if req.Suspect != "" {
		err = r.Store.KeepSuspect(ctx, req.Suspect)
	}
	if err == nil && req.Settle {
		err = r.Store.Settle(ctx)
	}
	if err == nil && len(ops) > 0 {
		err = r.Store.Receive(ctx, ops)
	}
	if err == nil && req.Commit != nil {
		err = r.Store.Commit(ctx, *req.Commit)
	}
	if err != nil {
		return StoreError{err}
	}
	if req.Commit != nil {
		r.buffer = nil // an idle stream keeps none
	}
	r.Wear.Note(ops, r.Store.TakeWritten())
	if r.safe.Before(req.Safe) {
		r.safe = req.Safe
	}
	return nil
}

func (r *Receiver) feedSink(ops []tree.Op, c *store.Commit) error {
	if err := r.Sink.Receive(ops); err != nil {
		return err
	}
	if c == nil {
		return nil
	}
	return r.Sink.Commit(c.Sums)
}

// Safe returns the last safe version of which a sender of the data with this ID has told.
func (r *Receiver) Safe(id string) takeover.Version {
	if id != r.offer.ID {
		return takeover.Version{}
	}
	return r.safe
}

// End ends the present stream.
func (r *Receiver) End() {
	r.index = nil
	r.early = nil
}
