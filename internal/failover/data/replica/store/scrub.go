package store

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// One step of a scrub reads scrubBlocks, for scrubFor at most. The stream waits meanwhile.
const (
	scrubBlocks = 4 * tree.SegmentBlocks
	scrubFor    = 500 * time.Millisecond
)

// scrub is the progress of the search for damage in the files that Scan has not read.
type scrub struct {
	paths []string // that are left
	block int64    // in the first of them
}

// Scrubbing reports whether Scrub has work.
func (s *Store) Scrubbing() bool { return len(s.scrub.paths) > 0 }

// Scrub compares some more of the folders with the stored hashes. After damage the Store waits for a repair.
func (s *Store) Scrub(ctx context.Context) error {
	began := time.Now()
	for blocks := int64(0); s.Scrubbing() && blocks < scrubBlocks && time.Since(began) < scrubFor; {
		if !s.hashesFit() || s.state.Replaying > 0 { // a Scan will follow
			s.scrub = scrub{}
			return nil
		}
		p := s.scrub.paths[0]
		read, damaged, err := s.scrubSegment(ctx, p)
		if damaged {
			s.scrub = scrub{}
			return s.MarkCorrupt(p)
		}
		if err != nil {
			return err
		}
		blocks += read
	}
	if !s.Scrubbing() {
		s.scrub = scrub{} // frees the list
	}
	return nil
}

func (s *Store) scrubSegment(ctx context.Context, p string) (blocks int64, damaged bool, err error) {
	stored := s.hashes.Get(p).Clone()
	first := s.scrub.block
	end := min(first+tree.SegmentBlocks, tree.Blocks(stored.Size))
	found := stored.Clone()
	err = s.folders.HashBlocks(ctx, tree.KeyOf(s.hashes.id), p, found, first, end)
	if err != nil && !tree.IsGone(err) { // Maintain notices a file that is gone
		return 0, false, err
	}
	if s.scrub.block = end; end >= tree.Blocks(stored.Size) {
		s.scrub = scrub{paths: s.scrub.paths[1:]}
	}
	for range stored.Hashes.Filled(first, end) {
		blocks++
	}
	for n := range found.Hashes.Differing(&stored.Hashes, end) {
		return blocks, s.isDamaged(p, n), nil // and not edited
	}
	return blocks, false, nil
}

// isDamaged reports whether a block of the folders lacks its stored hash, although the file looks unchanged.
func (s *Store) isDamaged(p string, n int64) bool {
	if !s.folders.Covers(p) {
		return false
	}
	found, _ := s.folders.Stat(p) // an error is like no file
	known := s.expected(p, found.OrEmpty())
	if known == nil {
		return false
	}
	read := known.Clone()
	err := s.folders.HashBlocks(context.Background(), tree.KeyOf(s.hashes.id), p, read, n, n+1)
	return err != nil || read.Hashes.At(n) != known.Hashes.At(n)
}
