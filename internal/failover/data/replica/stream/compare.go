package stream

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// smallBlocks is the size up to which sending a file is cheaper than asking for its hashes.
const smallBlocks = 4

// compare finds out what the receiver has.
func (s *Sender) compare(ctx context.Context) error {
	sums := groupSums(s.want.All())
	_, body, err := s.call(ctx, request{Kind: kindGroups}, appendWords(nil, sums...))
	if err != nil {
		return err
	}
	differing := wordsOf(body)
	s.theirs = new(tree.Index)
	s.surplus = map[string]uint64{}
	for p := range s.want.Paths() {
		if _, differs := slices.BinarySearch(differing, groupOf(p)); !differs {
			s.theirs.Share(p, s.want)
		}
	}
	for listed := 0; listed <= 2*tree.MaxEntries; {
		a, body, err := s.call(ctx, request{Kind: kindList}, nil)
		if err != nil {
			return err
		}
		if len(body) == 0 {
			return nil // the end of the list
		}
		puts, err := tree.Decode(body)
		contents := wordsOf(a.Contents)
		if err != nil || len(puts) != len(contents) {
			break
		}
		for i, put := range puts {
			if err := s.compareEntry(ctx, put.Path, put.Meta, contents[i]); err != nil {
				return err
			}
		}
		listed += len(puts)
	}
	return tree.ErrMalformed
}

func (s *Sender) compareEntry(ctx context.Context, p string, meta tree.Meta, content uint64) error {
	want := s.want.Get(p)
	switch {
	case !want.Is(meta.Kind):
		s.theirs.Set(p, &tree.Entry{Meta: meta})
		s.surplus[p] = content
		return nil
	case meta == want.Listed() && content == want.Hashes.Sum():
		s.theirs.Share(p, s.want)
		return nil
	}
	// The hashes beyond the wanted size do not matter, because the first round cuts the file there.
	theirs := want.Clone()
	if meta != want.Listed() {
		theirs.Meta = meta
	}
	defer s.theirs.Set(p, theirs)
	blocks := tree.Blocks(want.Size)
	if content == want.Hashes.Sum() {
		return nil
	}
	if blocks <= smallBlocks {
		for n := range blocks {
			theirs.Hashes.Set(n, tree.Unknown)
		}
		return nil
	}
	for first := int64(0); first*tree.SegmentBlocks < blocks; first += hashSegments {
		if err := s.compareSegments(ctx, p, &theirs.Hashes, first); err != nil {
			return err
		}
	}
	return nil
}

// compareSegments corrects the hashes of some segments to those of the receiver.
func (s *Sender) compareSegments(ctx context.Context, p string, hashes *tree.Hashes, first int64) error {
	var sums []byte
	for i := range int64(hashSegments) {
		sums = appendWords(sums, hashes.SegmentSum(first+i))
	}
	_, body, err := s.call(ctx, request{Kind: kindHashes, Path: []byte(p), Segment: uint32(first)}, sums)
	if err != nil {
		return err
	}
	for words := range slices.Chunk(wordsOf(body), 1+tree.SegmentBlocks) {
		if words[0] >= hashSegments {
			return tree.ErrMalformed
		}
		for n, hash := range words[1:] {
			hashes.Set((first+int64(words[0]))*tree.SegmentBlocks+int64(n), hash)
		}
	}
	return nil
}
