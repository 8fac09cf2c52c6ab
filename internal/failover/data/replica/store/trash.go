package store

import (
	"fmt"
	"path"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A replay begins with the moves to and from the trash. The journal does not know of them: its operations create a file
// that is missing, and truncate one that is too long.

// stepShare is the part of the reserve that the move of a file's end takes meanwhile.
const stepShare = 16

// firstRemoved returns the first block that a removal or a truncation takes from the old file, if there is one.
func (e *effect) firstRemoved() (first int64, removes bool) {
	if !e.old.Is(tree.File) || e.movedTo != "" {
		return 0, false
	}
	if !e.replaced {
		first = tree.Blocks(e.cut)
	}
	return first, first < tree.Blocks(e.old.Size)
}

// removals returns the files that are removed or truncated, except for those that SQLite removes all the time.
func (all effects) removals() (paths []string) {
	for p, e := range all {
		if _, removes := e.firstRemoved(); removes && !isCompanion(p) {
			paths = append(paths, p)
		}
	}
	return paths
}

// makeWayFor sends to the trash what is in the place of the files that come out of it.
func (all effects) makeWayFor(recovered []trash.Move) {
	for _, move := range recovered {
		e := all[string(move.Path)]
		e.cut = min(e.cut, move.File.First*tree.BlockSize)
		_, e.trashed = e.firstRemoved()
	}
}

// chooseTrashed marks the files whose removed blocks go to the trash instead of the packs.
func (s *Store) chooseTrashed(affected effects) {
	if !s.states.UsesTrash() {
		return
	}
	skipped := s.skippedByReplay()
	for _, p := range affected.removals() {
		if !skipped(p) {
			affected[p].trashed = true
		}
	}
}

// planTrash stores the moves. The content of the folders must have got its saved state.
func (s *Store) planTrash(affected effects, recovered []trash.Move) error {
	plan := trash.Plan{Recover: recovered}
	for p, e := range affected {
		if !e.trashed {
			continue
		}
		f := trash.File{Point: s.states.LastNumber(), Path: tree.HashText(p), Size: e.old.Size}
		f.First, _ = e.firstRemoved()
		f.Place = s.states.Trash().PlaceFor(p)
		f.Used = (f.End() - f.First) * tree.BlockSize
		if s.hashesFit() {
			known := s.hashes.Get(p).OrEmpty()
			f.Sum = known.Hashes.Sum()
			f.Used = min(f.Used, known.Used())
		}
		plan.Discard = append(plan.Discard, trash.Move{Path: []byte(p), File: f})
	}
	if !plan.Empty() {
		need := affected.growth()
		need.bytes += s.Reserve / stepShare
		need.inodes += plan.NewFiles()
		if err := s.fitReplay(need, errNeeds); err != nil {
			return err
		}
	}
	if err := s.states.Trash().SavePlan(plan); err != nil {
		return fmt.Errorf("plan the moves to the trash: %w", err)
	}
	return nil
}

// followPlan carries out what is left of the stored plan.
func (a *applier) followPlan(t *trash.Trash, step int64) error {
	plan, err := t.LoadPlan()
	if err != nil {
		return err
	}
	mover := trash.Mover{Trash: t, Step: step, Own: a.own}
	for !plan.Empty() && plan.Stage != trash.Done {
		if plan.Stage == trash.Discarding {
			err = a.moveAll(t, plan.Discard, mover.Discard)
		} else {
			err = a.moveAll(t, plan.Recover, mover.Recover)
		}
		if err != nil {
			return err
		}
		plan = trash.Plan{Stage: plan.Stage + 1, Recover: plan.Recover}
		if err := t.SavePlan(plan); err != nil {
			return fmt.Errorf("note the moves of the trash: %w", err)
		}
	}
	return nil
}

func (a *applier) moveAll(t *trash.Trash, moves []trash.Move, do func(trash.Move) error) error {
	for _, move := range moves {
		p := string(move.Path)
		if !a.folders.Covers(p) {
			return journal.ErrDamaged
		}
		for dir := p; !tree.IsRoot(dir); {
			dir = path.Dir(dir)
			a.unflushed.Add(dir)
		}
		if err := a.makeDirs(path.Dir(p)); err != nil {
			return a.folders.Explain(p, err)
		}
		if err := a.within(path.Dir(p), func() error { return do(move) }); err != nil {
			return a.folders.Explain(p, err)
		}
	}
	if err := t.Flush(moves); err != nil {
		return fmt.Errorf("flush the trash: %w", err)
	}
	return a.finish()
}

// own is trash.Mover.Own.
func (a *applier) own(p string) error {
	file, _, err := a.openToWrite(p)
	if err != nil {
		return err
	}
	return file.Close()
}

// noteRecovered gives an index the files that have come out of the trash, with hashes that have yet to be read.
func noteRecovered(edit *tree.Editor, t *trash.Trash) error {
	plan, err := t.LoadPlan()
	if err != nil {
		return err
	}
	for _, move := range plan.Recover {
		e := edit.Open(string(move.Path))
		e.Put(tree.Meta{Size: move.File.First * tree.BlockSize})
		e.Put(tree.Meta{Kind: tree.File, Size: move.File.Size})
		for n := move.File.First; n < move.File.End(); n++ {
			e.Hashes.Set(n, tree.Unknown)
		}
	}
	return nil
}
