package stream

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// content stands for all blocks of a file within one folder.
type content struct {
	root string
	size int64
	sum  uint64
}

// findMoves pairs the new files of the version with files of the receiver that have the same content, and
// have left their paths. paths has those that differ.
func (s *Sender) findMoves(paths []string) (moves []tree.Op, size int64) {
	left := map[content][]string{}
	for _, p := range paths {
		old := s.theirs.Get(p)
		if !old.Is(tree.File) || s.want.BelowFile(p) {
			continue
		}
		sum, listed := s.surplus[p]
		if !listed {
			sum = old.Hashes.Sum()
		}
		// A rotated log has a successor at its path.
		if now := s.want.Get(p); sum != 0 && (now == nil || (now.Kind == tree.File && now.Stamp.Inode != old.Stamp.Inode)) {
			c := content{tree.RootOf(p), old.Size, sum}
			left[c] = append(left[c], p)
		}
	}
	for i := 0; i < len(paths) && len(left) > 0; i++ {
		p := paths[i]
		e := s.want.Get(p)
		if !e.Is(tree.File) || s.theirs.Get(p) != nil || s.theirs.BelowFile(p) {
			continue
		}
		c := content{tree.RootOf(p), e.Size, e.Hashes.Sum()}
		if from := left[c]; len(from) > 0 {
			moves = append(moves, tree.Op{Verb: tree.Move, Path: p, From: from[0]})
			left[c] = from[1:]
			size += tree.Blocks(e.Size) * tree.BlockSize
		}
	}
	return moves, size
}

// sendMoves begins a version with the renames, if they are worth it.
func (s *Sender) sendMoves(ctx context.Context, paths []string) error {
	if s.movesFrom == 0 || s.midVersion {
		return nil
	}
	moves, size := s.findMoves(paths)
	if size < s.movesFrom {
		return nil
	}
	if err := s.flush(ctx, request{Settle: true}); err != nil {
		return err
	}
	if s.movesFrom == 0 {
		return nil // the receiver takes no renames now
	}
	isNewDir := func(p string) bool {
		return s.want.Get(p).Is(tree.Dir) && s.theirs.Get(p) == nil && !s.theirs.BelowFile(p)
	}
	for _, p := range slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !isNewDir(p) }) {
		if _, err := s.sendEntry(ctx, p); err != nil {
			return err
		}
	}
	for _, op := range moves {
		moved := s.want.Get(op.Path).Clone()
		moved.Meta = s.theirs.Get(op.From).Meta
		s.theirs.Set(op.Path, moved)
		s.theirs.Set(op.From, nil)
		if err := s.add(ctx, op); err != nil {
			return err
		}
	}
	return nil
}
