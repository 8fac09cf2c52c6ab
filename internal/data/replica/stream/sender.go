package stream

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// One lost packet costs a whole batch. So the size of batches halves after a call that took as long as a
// repeated one, and otherwise grows.
const (
	minBatch = 8 << 10
	maxBatch = 128 << 10
	slowCall = 450 * time.Millisecond
)

// Sender is one stream. After an error it is over. It belongs to one goroutine.
type Sender struct {
	Offer  Offer
	Cursor *capture.Cursor
	Call   func(ctx context.Context, message []byte) ([]byte, error)
	// Progress is called after each answer, with the bytes that the receiver lacks and those of all data.
	Progress func(missing, total int64)
	// Suspects returns the paths that the holder's card may have spoiled, and Describe names one for people.
	// Both may be nil.
	Suspects func() []string
	Describe func(path string) string
	// Worn is true while the receiver asks for fewer versions.
	Worn bool

	stream, seq uint64
	todo        map[string]capture.Change // from the receiver's entry to that of the version
	confirmed   uint64                    // number of a version
	missing     int64
	batch       tree.Batch
	batchLimit  int
}

// Round sends what the receiver lacks of the newest version, which must exist. It makes at least one call.
// confirmed is false if the program has overwritten some of it meanwhile. The next Round then has less to do.
func (s *Sender) Round(ctx context.Context, safe takeover.Version) (v capture.Version, confirmed bool, err error) {
	v, changes := s.Cursor.Next()
	s.Offer.Used = v.Used
	for p, c := range s.todo {
		if later, ok := changes[p]; ok {
			c.New = later.New
		}
		changes[p] = c
	}
	s.todo = changes
	if s.seq == 0 {
		if err := s.begin(ctx, v); err != nil {
			return v, false, err
		}
	}
	if err := s.announceSuspect(ctx); err != nil {
		return v, false, err
	}
	if err := s.sendChanges(ctx); err != nil {
		return v, false, err
	}
	last := request{Safe: safe}
	if len(s.todo) == 0 && v.Number != s.confirmed {
		last.Commit = new(s.Offer.Commit(v, safe))
		s.confirmed = v.Number
	}
	err = s.flush(ctx, last)
	return v, err == nil && len(s.todo) == 0, err
}

func (s *Sender) announceSuspect(ctx context.Context) error {
	if s.Suspects == nil {
		return nil
	}
	paths := s.Suspects()
	if i := slices.IndexFunc(paths, s.overwrites); i >= 0 {
		return s.flush(ctx, request{Suspect: s.Describe(paths[i])})
	}
	return nil
}

// overwrites reports whether the receiver is about to lose content at a path.
func (s *Sender) overwrites(p string) bool {
	c := s.todo[p]
	return c.Old.Is(tree.File) && c.Old.Size > 0 && !c.Old.Equal(c.New)
}

// Name returns the name of a version of this run.
func (o Offer) Name(v capture.Version) takeover.Version {
	o.Run.Number = v.Number
	return o.Run
}

// Commit describes a version of this run.
func (o Offer) Commit(v capture.Version, safe takeover.Version) store.Commit {
	return store.Commit{Copy: takeover.Copy{ID: o.ID, Version: o.Name(v), Safe: safe, Whole: true, Time: v.At}, Sums: v.Sums}
}

func (s *Sender) begin(ctx context.Context, v capture.Version) error {
	s.stream = rand.Uint64()
	s.batchLimit = 4 * minBatch
	s.missing = v.Used
	a, _, err := s.call(ctx, request{Kind: kindOffer, Offer: s.Offer}, nil)
	if err != nil || a.Sums == v.Sums {
		s.todo = nil
		return err
	}
	return s.compare(ctx)
}

func (s *Sender) sendChanges(ctx context.Context) error {
	maps.DeleteFunc(s.todo, func(_ string, c capture.Change) bool { return c.Old.Equal(c.New) })
	s.missing = 0
	for _, c := range s.todo {
		if c.New != nil {
			for range c.New.Hashes.Differing(&c.Old.Clone().Hashes, tree.Blocks(c.New.Size)) {
				s.missing += tree.BlockSize
			}
		}
	}
	paths := slices.Sorted(maps.Keys(s.todo))
	for _, p := range slices.Backward(paths) {
		if c := s.todo[p]; c.Old != nil && !c.New.Is(c.Old.Kind) {
			s.todo[p] = capture.Change{New: c.New}
			if err := s.add(ctx, tree.Op{Verb: tree.Remove, Path: p}); err != nil {
				return err
			}
		}
	}
	for _, p := range paths {
		if err := s.sendEntry(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

func (s *Sender) sendEntry(ctx context.Context, p string) error {
	want := s.todo[p].New
	theirs := s.todo[p].Old.Clone()
	delete(s.todo, p)
	if want == nil {
		return nil
	}
	theirs.Put(want.Meta)
	if err := s.add(ctx, tree.Op{Verb: tree.Put, Path: p, Meta: want.Meta}); err != nil {
		return err
	}
	// The result shares its hashes with want, so a first copy does not double them.
	result := want.Clone()
	var block tree.Block
	for n := range want.Hashes.Differing(&theirs.Hashes, tree.Blocks(want.Size)) {
		if !s.Cursor.Read(p, want, n, &block) {
			result.Hashes.Set(n, theirs.Hashes.At(n))
			s.todo[p] = capture.Change{Old: result, New: want}
			continue
		}
		s.missing = max(0, s.missing-tree.BlockSize)
		write := tree.Op{Verb: tree.Write, Path: p, Meta: want.Meta, Offset: n * tree.BlockSize, Data: block.Within(n, want.Size)}
		if err := s.add(ctx, write); err != nil {
			return err
		}
	}
	return nil
}

func (s *Sender) add(ctx context.Context, op tree.Op) error {
	if s.batch.Add(op); len(s.batch.Bytes) < s.batchLimit {
		return nil
	}
	return s.flush(ctx, request{})
}

func (s *Sender) flush(ctx context.Context, req request) error {
	req.Kind = kindOps
	began := time.Now()
	a, _, err := s.call(ctx, req, s.batch.Bytes)
	if time.Since(began) >= slowCall {
		s.batchLimit = max(s.batchLimit/2, minBatch)
	} else if len(s.batch.Bytes) >= s.batchLimit {
		s.batchLimit = min(s.batchLimit+tree.BlockSize, maxBatch)
	}
	s.batch.Reset()
	s.Worn = a.Worn
	return err
}

func (s *Sender) call(ctx context.Context, req request, body []byte) (a answer, _ []byte, err error) {
	s.seq++
	req.Stream = s.stream
	req.Seq = s.seq
	message, err := encode(req, body)
	if err == nil {
		message, err = s.Call(ctx, message)
	}
	if err != nil {
		return a, nil, err
	}
	s.Progress(s.missing, s.Offer.Used)
	body, err = decode(message, &a)
	return a, body, err
}
