package packstore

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
// through all of that. So some ranges of its blocks are in the trash, and the rest is in one file of the folders.

// maxCandidates limits the files that are tried for having the same content as a borrowed one.
const maxCandidates = 8

// loan says where the borrowed blocks of a file are.
type loan struct {
	// name is the file of the folders that has them, or "" for the file at the same path.
	name string
	// Each file in verified has all the blocks of its range that are needed. The candidates may have some needed
	// blocks.
	verified, candidates []trash.File
}

func (s *Snapshot) loanOf(p string) loan { return *cmp.Or(s.loans[p], &loan{}) }

// SearchTrash looks for files in the trash even if they need no loan, because the packs have them. Trashed then answers
// for those files too.
func (s *Snapshot) SearchTrash(ctx context.Context, paths []string) {
	paths = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return s.loans[p] != nil })
	s.nominateByName(paths)
	paths = slices.DeleteFunc(paths, func(p string) bool { return len(s.loans[p].candidates) > 0 })
	s.nominateByContent(ctx, paths, s.samples)
}

// samples returns two blocks by which a file can be recognised: its first block, and the last block whose number is a
// power of two. Each file of the trash is read at all numbers that any sample has, so those numbers must be few.
func (s *Snapshot) samples(p string) (some []wantedBlock) {
	e := s.AllFiles.Get(p)
	for _, n := range []int64{0, 1 << bits.Len64(uint64(tree.Blocks(e.Size)-1)) / 2} {
		if hash := e.Hashes.At(n); hash != tree.Zero {
			some = append(some, wantedBlock{n, e.Size, hash})
		}
	}
	return some
}

// Trashed returns the files of the trash that may have blocks of a file, the best ones first.
func (s *Snapshot) Trashed(p string) []trash.File {
	l := s.loanOf(p)
	return slices.Concat(l.verified, l.candidates)
}

// DamagedTrash returns the file of the trash that should have had a block which Read has missed. If that file still
// exists and has the right sum in its name, the card has damaged it.
func (s *Snapshot) DamagedTrash(p string, n int64) (_ trash.File, damaged bool) {
	e := s.AllFiles.Get(p)
	var block tree.Block
	for _, f := range s.loanOf(p).verified {
		if f.Sum == e.Hashes.Sum() && s.trash.Read(f, n, e.Size, &block) == nil {
			return f, true
		}
	}
	return trash.File{}, false
}

func (s *Snapshot) borrow(p string, want wantedBlock, b *tree.Block) bool {
	l := s.loanOf(p)
	has := func(f trash.File) bool { return s.fromTrash(f, want, b) }
	if slices.ContainsFunc(l.verified, has) {
		return true
	}
	return s.fromFolders(cmp.Or(l.name, p), want, b) || slices.ContainsFunc(l.candidates, has)
}

// needs returns the blocks of a file that are neither stored nor found in the trash.
func (s *Snapshot) needs(p string) iter.Seq[wantedBlock] {
	return func(yield func(wantedBlock) bool) {
		e := s.AllFiles.Get(p)
		found := s.loanOf(p).verified
		for n, hash := range e.Blocks() {
			if s.Stored(hash) || slices.ContainsFunc(found, func(f trash.File) bool { return f.Covers(n) }) {
				continue
			}
			if !yield(wantedBlock{n, e.Size, hash}) {
				return
			}
		}
	}
}

// outerNeeds returns the first and the last of the blocks that needs returns.
func (s *Snapshot) outerNeeds(p string) (outer []wantedBlock) {
	for want := range s.needs(p) {
		outer = append(outer[:min(len(outer), 1)], want)
	}
	return outer
}

// folderLends reports whether the file name in the folders has all the blocks that p needs. It trusts the lender's
// index while the file's size and date are unchanged, and otherwise reads the blocks.
func (s *Snapshot) folderLends(ctx context.Context, p, name string) bool {
	vouched := new(tree.Entry)
	if s.lender.Folders.Covers(name) && !s.packs.store.mustRead[p] {
		// A file that cannot be read is treated like a missing one.
		found, _ := s.lender.Folders.Stat(name)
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

// trashLends reports whether p needs blocks in the range of a file of the trash, and finds all of them there. It reads
// the blocks unless the sum in the file's name vouches for them.
func (s *Snapshot) trashLends(ctx context.Context, p string, f trash.File) (lends bool) {
	vouched := f.Sum == s.AllFiles.Get(p).Hashes.Sum() && !s.packs.store.mustRead[p]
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

// findLoans searches for the blocks of files that are not at their own paths. It returns the files whose blocks it
// cannot all find. The search that reads the whole trash comes last, because it is the slowest.
func (s *Snapshot) findLoans(ctx context.Context, unlocated []string) []string {
	if len(unlocated) == 0 {
		return nil
	}
	s.nominateByName(unlocated)
	for {
		unlocated = slices.DeleteFunc(unlocated, func(p string) bool { return s.tryCandidates(ctx, p) })
		unlocated = s.findRenamed(ctx, unlocated)
		if len(unlocated) == 0 || !s.nominateByContent(ctx, unlocated, s.outerNeeds) {
			return unlocated
		}
	}
}

// nominate adds a candidate, and reports whether that candidate is new.
func (l *loan) nominate(f trash.File) bool {
	if slices.Contains(l.verified, f) || slices.Contains(l.candidates, f) {
		return false
	}
	l.candidates = append(l.candidates, f)
	return true
}

// nominateByName makes candidates of the files of the trash whose names show the same content or the same path.
func (s *Snapshot) nominateByName(unlocated []string) {
	marked := map[uint64][]trash.File{}
	for _, p := range unlocated {
		s.loans[p] = new(loan)
		marked[s.AllFiles.Get(p).Hashes.Sum()] = nil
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
	for _, p := range unlocated {
		for _, f := range slices.Concat(marked[s.AllFiles.Get(p).Hashes.Sum()], marked[tree.HashText(p)]) {
			s.loans[p].nominate(f)
		}
	}
}

// nominateByContent finds the files that were both renamed and changed on their way to the trash, by reading some of
// their blocks. It reports whether it has found a new candidate.
func (s *Snapshot) nominateByContent(ctx context.Context, unlocated []string, probes func(p string) []wantedBlock) (found bool) {
	wanted := map[uint64][]string{}
	numbers := map[int64]bool{}
	for _, p := range unlocated {
		for _, want := range probes(p) {
			wanted[want.hash] = append(wanted[want.hash], p)
			numbers[want.n] = true
		}
	}
	var block tree.Block
	for _, f := range s.unmatchedTrash() {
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

// unmatchedTrash returns the files that have reached the trash after this state was saved, and whose sums match none of
// its borrowed files.
func (s *Snapshot) unmatchedTrash() (files []trash.File) {
	// The number 0 marks a request of another device, which is no state of this one.
	if s.Number == 0 {
		return nil
	}
	sums := map[uint64]bool{}
	for p := range s.loans {
		sums[s.AllFiles.Get(p).Hashes.Sum()] = true
	}
	for _, f := range s.lender.Trash.Files() {
		if f.Point >= s.Number && !sums[f.Sum] {
			files = append(files, f)
		}
	}
	return files
}

// tryCandidates reports whether the candidates in the trash and the file's own path together have all its blocks.
func (s *Snapshot) tryCandidates(ctx context.Context, p string) bool {
	l := s.loans[p]
	for {
		i := slices.IndexFunc(l.candidates, func(f trash.File) bool { return s.trashLends(ctx, p, f) })
		if i < 0 {
			return len(l.verified) > 0 && s.folderLends(ctx, p, p)
		}
		l.verified = append(l.verified, l.candidates[i])
		l.candidates = slices.Delete(l.candidates, i, i+1)
	}
}

// findRenamed looks in the folders for files that were renamed: by the sum of their blocks, by their first or last
// needed block, and by size and date. It returns the files that it has not found.
func (s *Snapshot) findRenamed(ctx context.Context, unlocated []string) []string {
	if len(unlocated) == 0 {
		return nil
	}
	// Size and date also find a file in folders whose hashes have another key.
	outline := func(e *tree.Entry) uint64 { return uint64(e.Size ^ e.ModTime) }
	marks := map[string][]uint64{}
	candidates := map[uint64][]string{}
	for _, p := range unlocated {
		e := s.AllFiles.Get(p)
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
	return slices.DeleteFunc(unlocated, func(p string) bool {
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
