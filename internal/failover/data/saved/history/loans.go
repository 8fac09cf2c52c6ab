package history

import (
	"cmp"
	"context"
	"iter"
	"math/bits"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A borrowed file may since have been renamed, truncated or removed, in any order. Its blocks keep their numbers
// through all that. So some ranges of them are in the trash, and the rest is in one file of the folders.

// maxCandidates limits the files that are tried for having the same content as a borrowed one.
const maxCandidates = 8

// loan says where the blocks of a file are.
type loan struct {
	name string // in the folders, or "" for the file's own
	// Each of whole has all that the file needs of its range. The candidates may have some of that.
	whole, candidates []trash.File
}

func (s *Snapshot) loanOf(p string) loan { return *cmp.Or(s.loans[p], &loan{}) }

// SearchTrash lets Trashed answer also for files that need no loan, because the packs have them.
func (s *Snapshot) SearchTrash(ctx context.Context, paths []string) {
	paths = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return s.loans[p] != nil })
	s.nominateByName(paths)
	paths = slices.DeleteFunc(paths, func(p string) bool { return len(s.loans[p].candidates) > 0 })
	s.nominateByContent(ctx, paths, s.samples)
}

// samples returns the first block of a file, and one of its second half. Few numbers serve all files.
func (s *Snapshot) samples(p string) (some []need) {
	e := s.List.Get(p)
	for _, n := range []int64{0, 1 << bits.Len64(uint64(tree.Blocks(e.Size)-1)) / 2} {
		if hash := e.Hashes.At(n); hash != tree.Zero {
			some = append(some, need{n, e.Size, hash})
		}
	}
	return some
}

// Trashed returns the files of the trash that may have blocks of a file, the best ones first.
func (s *Snapshot) Trashed(p string) []trash.File {
	l := s.loanOf(p)
	return slices.Concat(l.whole, l.candidates)
}

// DamagedTrash returns the file of the trash that was to have a block which Read has missed, if that still exists.
func (s *Snapshot) DamagedTrash(p string, n int64) (_ trash.File, damaged bool) {
	e := s.List.Get(p)
	var block tree.Block
	for _, f := range s.loanOf(p).whole {
		if f.Sum == e.Hashes.Sum() && s.trash.Read(f, n, e.Size, &block) == nil {
			return f, true
		}
	}
	return trash.File{}, false
}

func (s *Snapshot) borrow(p string, want need, b *tree.Block) bool {
	l := s.loanOf(p)
	has := func(f trash.File) bool { return s.fromTrash(f, want, b) }
	if slices.ContainsFunc(l.whole, has) {
		return true
	}
	return s.fromFolders(cmp.Or(l.name, p), want, b) || slices.ContainsFunc(l.candidates, has)
}

// needs returns the blocks of a file that are neither stored nor found in the trash.
func (s *Snapshot) needs(p string) iter.Seq[need] {
	return func(yield func(need) bool) {
		e := s.List.Get(p)
		found := s.loanOf(p).whole
		for n, hash := range e.Blocks() {
			if s.Stored(hash) || slices.ContainsFunc(found, func(f trash.File) bool { return f.Covers(n) }) {
				continue
			}
			if !yield(need{n, e.Size, hash}) {
				return
			}
		}
	}
}

// outerNeeds returns the first and the last of those.
func (s *Snapshot) outerNeeds(p string) (outer []need) {
	for want := range s.needs(p) {
		outer = append(outer[:min(len(outer), 1)], want)
	}
	return outer
}

// folderLends reports whether a file of the folders has all that p needs. It reads the blocks for which the lender's
// index cannot vouch.
func (s *Snapshot) folderLends(ctx context.Context, p, name string) bool {
	vouched := new(tree.Entry)
	if s.lender.Folders.Covers(name) && !s.packs.history.doubted[p] {
		found, _ := s.lender.Folders.Stat(name) // an error is like no file
		known := s.lender.Index.Get(name).OrEmpty()
		if found.OrEmpty().Size == known.Size && found.OrEmpty().ModTime == known.ModTime {
			vouched = known
		}
	}
	var block tree.Block
	for want := range s.needs(p) {
		if vouched.Hashes.At(want.n) == want.hash {
			continue
		}
		if ctx.Err() != nil || !s.fromFolders(name, want, &block) {
			return false
		}
	}
	return true
}

// trashLends reports whether p needs blocks in the range of a file, and finds them all there. It reads them unless the
// sum vouches for them.
func (s *Snapshot) trashLends(ctx context.Context, p string, f trash.File) (lends bool) {
	vouched := f.Sum == s.List.Get(p).Hashes.Sum() && !s.packs.history.doubted[p]
	var block tree.Block
	for want := range s.needs(p) {
		switch {
		case !f.Covers(want.n):
		case vouched:
			return true
		case ctx.Err() != nil || !s.fromTrash(f, want, &block):
			return false
		default:
			lends = true
		}
	}
	return lends
}

// findLoans returns the files whose blocks it cannot all find. The search that reads the whole trash comes last.
func (s *Snapshot) findLoans(ctx context.Context, astray []string) []string {
	if len(astray) == 0 {
		return nil
	}
	s.nominateByName(astray)
	for {
		astray = slices.DeleteFunc(astray, func(p string) bool { return s.tryCandidates(ctx, p) })
		astray = s.findRenamed(ctx, astray)
		if len(astray) == 0 || !s.nominateByContent(ctx, astray, s.outerNeeds) {
			return astray
		}
	}
}

// nominate reports whether the candidate is a new one.
func (l *loan) nominate(f trash.File) bool {
	if slices.Contains(l.whole, f) || slices.Contains(l.candidates, f) {
		return false
	}
	l.candidates = append(l.candidates, f)
	return true
}

// nominateByName finds the files of the trash that have had the same content or the same path.
func (s *Snapshot) nominateByName(astray []string) {
	marked := map[uint64][]trash.File{}
	for _, p := range astray {
		s.loans[p] = new(loan)
		marked[s.List.Get(p).Hashes.Sum()] = nil
		marked[tree.HashText(p)] = nil
	}
	for _, f := range s.lender.Trash.Files() {
		if files, wanted := marked[f.Path]; wanted {
			marked[f.Path] = append(files, f)
		}
		if files, wanted := marked[f.Sum]; wanted && len(files) < maxCandidates {
			marked[f.Sum] = append(files, f)
		}
	}
	for _, p := range astray {
		for _, f := range slices.Concat(marked[s.List.Get(p).Hashes.Sum()], marked[tree.HashText(p)]) {
			s.loans[p].nominate(f)
		}
	}
}

// nominateByContent finds the files that were both renamed and changed on their way to the trash. It reports whether it
// has found a new candidate.
func (s *Snapshot) nominateByContent(ctx context.Context, astray []string, probes func(p string) []need) (found bool) {
	wanted := map[uint64][]string{}
	numbers := map[int64]bool{}
	for _, p := range astray {
		for _, want := range probes(p) {
			wanted[want.hash] = append(wanted[want.hash], p)
			numbers[want.n] = true
		}
	}
	var block tree.Block
	for _, f := range s.strangers() {
		for n := range numbers {
			if ctx.Err() != nil || s.trash.Read(f, n, f.Size, &block) != nil {
				continue
			}
			for _, p := range wanted[s.key.Hash(&block)] {
				found = s.loans[p].nominate(f) || found
			}
		}
	}
	return found
}

// strangers returns the files that have reached the trash after this state, with a content that it does not have.
func (s *Snapshot) strangers() (files []trash.File) {
	if s.Number == 0 { // it is no state of this device
		return nil
	}
	sums := map[uint64]bool{}
	for p := range s.loans {
		sums[s.List.Get(p).Hashes.Sum()] = true
	}
	for _, f := range s.lender.Trash.Files() {
		if f.Point >= s.Number && !sums[f.Sum] {
			files = append(files, f)
		}
	}
	return files
}

// tryCandidates reports whether the trash and the file's own path have all its blocks.
func (s *Snapshot) tryCandidates(ctx context.Context, p string) bool {
	l := s.loans[p]
	for {
		i := slices.IndexFunc(l.candidates, func(f trash.File) bool { return s.trashLends(ctx, p, f) })
		if i < 0 {
			return len(l.whole) > 0 && s.folderLends(ctx, p, p)
		}
		l.whole = append(l.whole, l.candidates[i])
		l.candidates = slices.Delete(l.candidates, i, i+1)
	}
}

// findRenamed looks for files in the folders by the sum of their blocks, by one of those, and by size and date. It
// returns the others.
func (s *Snapshot) findRenamed(ctx context.Context, astray []string) []string {
	if len(astray) == 0 {
		return nil
	}
	outline := func(e *tree.Entry) uint64 { return uint64(e.Size ^ e.ModTime) } // the same with any key
	marks := map[string][]uint64{}
	candidates := map[uint64][]string{}
	for _, p := range astray {
		e := s.List.Get(p)
		marks[p] = []uint64{e.Hashes.Sum(), outline(e)}
		for _, want := range s.outerNeeds(p) {
			marks[p] = append(marks[p], want.hash)
		}
		for _, mark := range marks[p] {
			candidates[mark] = nil
		}
	}
	note := func(mark uint64, name string) {
		if names, wanted := candidates[mark]; wanted && len(names) < maxCandidates && !slices.Contains(names, name) {
			candidates[mark] = append(names, name)
		}
	}
	for name, e := range s.lender.Index.All() {
		note(e.Hashes.Sum(), name)
		note(outline(e), name)
		for _, hash := range e.Blocks() {
			note(hash, name)
		}
	}
	return slices.DeleteFunc(astray, func(p string) bool {
		for _, mark := range marks[p] {
			for _, name := range candidates[mark] {
				if name != p && s.folderLends(ctx, p, name) {
					s.loans[p].name = name
					return true
				}
			}
		}
		return false
	})
}
