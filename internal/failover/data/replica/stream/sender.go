package stream

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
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
	// Packing is true while the receiver asks a planned move to wait.
	Packing bool
	// Window is the number of calls that Call may get at the same time, up to MaxWindow.
	Window int
	// Settle makes the next Round begin with a checkpoint on the receiver, so that a takeover has little to do.
	Settle bool

	pipe
	want, theirs *tree.Index       // the version, and the receiver's state after all operations so far
	surplus      map[string]uint64 // the sums of the files that only the receiver had at the comparison
	confirmed    uint64            // number of a version
	midVersion   bool              // the receiver has operations without their commit
	missing      int64
	block        tree.Block
}

// Round sends what the receiver lacks of the newest version, which must exist. It makes at least one call.
// confirmed is false if the program has overwritten some of it meanwhile. The next Round then has less to do.
func (s *Sender) Round(ctx context.Context, safe takeover.Version) (v capture.Version, confirmed bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer s.abandon()
	defer cancel()
	v, s.want = s.Cursor.Next()
	s.Offer.Used = v.Used
	if s.seq == 0 {
		if err := s.begin(ctx, v); err != nil {
			return v, false, err
		}
	}
	if err := s.announceSuspect(ctx); err != nil {
		return v, false, err
	}
	if s.Settle && !s.midVersion {
		s.Settle = false
		if err := s.flush(ctx, request{Settle: true}); err != nil {
			return v, false, err
		}
	}
	whole, err := s.sendChanges(ctx)
	if err != nil {
		return v, false, err
	}
	last := request{Safe: safe}
	s.midVersion = !whole
	if whole {
		s.theirs = s.want.Clone()
		s.surplus = nil
	}
	if whole && v.Number != s.confirmed {
		last.Commit = new(s.Offer.Commit(v, safe))
		s.confirmed = v.Number
	}
	err = s.flush(ctx, last)
	return v, err == nil && whole, err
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
	old := s.theirs.Get(p)
	return old.Is(tree.File) && old.Size > 0 && !old.Equal(s.want.Get(p))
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
	s.pipe = pipe{stream: rand.Uint64(), batchLimit: firstBatch}
	s.missing = v.Used
	a, _, err := s.call(ctx, request{Kind: kindOffer, Offer: s.Offer, Window: max(s.Window, 1)}, nil)
	if err != nil {
		return err
	}
	s.granted = min(a.Window, s.Window)
	if a.Sums == v.Sums { // the receiver has this version already
		s.theirs = s.want.Clone()
		return nil
	}
	return s.compare(ctx)
}

// sendChanges reports whether its operations lead to the version.
func (s *Sender) sendChanges(ctx context.Context) (whole bool, err error) {
	paths := s.theirs.Differing(s.want)
	if err := s.sendMoves(ctx, paths); err != nil {
		return false, err
	}
	s.missing = 0
	for _, p := range paths {
		if want := s.want.Get(p); want != nil {
			for range want.Hashes.Differing(&s.theirs.Get(p).OrEmpty().Hashes, tree.Blocks(want.Size)) {
				s.missing += tree.BlockSize
			}
		}
	}
	for _, p := range slices.Backward(paths) {
		if old := s.theirs.Get(p); old != nil && !s.want.Get(p).Is(old.Kind) {
			s.theirs.Set(p, nil)
			if err := s.add(ctx, tree.Op{Verb: tree.Remove, Path: p}); err != nil {
				return false, err
			}
		}
	}
	whole = true
	for _, p := range paths {
		sent, err := s.sendEntry(ctx, p)
		if err != nil {
			return false, err
		}
		whole = whole && sent
	}
	return whole, nil
}

// sendEntry reports whether all blocks of the entry still existed.
func (s *Sender) sendEntry(ctx context.Context, p string) (whole bool, err error) {
	want := s.want.Get(p)
	old := s.theirs.Get(p)
	if want.Equal(old) {
		return true, nil
	}
	theirs := old.Clone()
	theirs.Put(want.Meta)
	if err := s.add(ctx, tree.Op{Verb: tree.Put, Path: p, Meta: want.Meta}); err != nil {
		return false, err
	}
	// The result shares its hashes with want, so a first copy does not double them.
	result := want.Clone()
	whole = true
	for n := range want.Hashes.Differing(&theirs.Hashes, tree.Blocks(want.Size)) {
		if !s.Cursor.Read(p, want, n, &s.block) {
			result.Hashes.Set(n, theirs.Hashes.At(n))
			whole = false
			continue
		}
		s.missing = max(0, s.missing-tree.BlockSize)
		write := tree.Op{Verb: tree.Write, Path: p, Meta: want.Meta, Offset: n * tree.BlockSize, Data: s.block.Within(n, want.Size)}
		if err := s.add(ctx, write); err != nil {
			return false, err
		}
	}
	if whole {
		s.theirs.Share(p, s.want)
	} else {
		s.theirs.Set(p, result)
	}
	return whole, nil
}
