package saved

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Recovery is the part of a restore that moves files out of the trash, so that they need no new room.
type Recovery struct {
	Moves []trash.Move
	// Base describes the folders after those moves. Each file is first cut off at the first block of its first move.
	Base *tree.Index

	// overwritten has the blocks of the moved files that the restore then overwrites.
	overwritten map[trash.File][]int64
}

// TrashCheck says how a Recovery learns the content of the trash.
type TrashCheck int

const (
	// BySum trusts the sum in a file's name where that fits. It is enough for an estimate of the room.
	BySum TrashCheck = iota
	// ByRead reads each block.
	ByRead
)

// Restoration describes a restore from the Present content to the Target. Both indexes have hashes under the Key.
type Restoration struct {
	Present, Target *tree.Index
	Key             tree.Key
	TrashCheck      TrashCheck
}

// PlanRecovery chooses the files of the trash whose move spares a restore more writes than it causes.
func (r *SnapshotReader) PlanRecovery(ctx context.Context, job Restoration) (Recovery, error) {
	plan := recoveryPlanner{
		Restoration: job, trash: r.states.trash,
		Recovery: Recovery{Base: job.Present.Clone(), overwritten: map[trash.File][]int64{}},
	}
	if len(r.states.trash.Files()) == 0 {
		return plan.Recovery, nil
	}
	paths := slices.DeleteFunc(job.Present.Differing(job.Target), func(p string) bool { return !job.admitsFile(p) })
	r.SearchTrash(ctx, paths)
	for _, p := range paths {
		plan.addFile(ctx, p, slices.DeleteFunc(r.Trashed(p), func(f trash.File) bool { return !plan.trash.SameDisk(f.Place, p) }))
	}
	return plan.Recovery, ctx.Err()
}

// admitsFile reports whether the target has a file with content at a path, and nothing of another kind is in its way.
func (job Restoration) admitsFile(p string) bool {
	if old := job.Present.Get(p); old != nil && old.Kind != tree.File {
		return false
	}
	return job.Target.Get(p).OrEmpty().Used() > 0 && !job.Present.BelowFile(p)
}

type recoveryPlanner struct {
	Restoration
	Recovery
	trash *trash.Trash
}

func (plan *recoveryPlanner) addFile(ctx context.Context, p string, candidates []trash.File) {
	target := plan.Target.Get(p)
	chosen := map[trash.File]*tree.Hashes{}
	var moved []trash.File
	for _, f := range candidates {
		_, taken := plan.overwritten[f]
		overlaps := func(other trash.File) bool { return f.First < other.End() && other.First < f.End() }
		if taken || slices.ContainsFunc(moved, overlaps) {
			continue
		}
		hashes, readable := plan.hashesOf(ctx, f, target)
		if !readable {
			continue
		}
		if gain, overwritten := weigh(f, hashes, plan.Present.Get(p).OrEmpty(), target); gain > 0 {
			plan.overwritten[f] = overwritten
			chosen[f] = hashes
			moved = append(moved, f)
		}
	}
	if len(moved) == 0 {
		return
	}
	slices.SortFunc(moved, func(a, b trash.File) int { return cmp.Compare(a.First, b.First) })
	base := plan.Present.Get(p).Clone()
	base.Put(tree.Meta{Size: moved[0].First * tree.BlockSize})
	for _, f := range moved {
		plan.Moves = append(plan.Moves, trash.Move{Path: []byte(p), File: f})
		// The mode is made to differ from the target's, so that the restore sets all metadata of the moved file.
		base.Put(tree.Meta{Kind: tree.File, Size: f.Size, Mode: ^target.Mode & 0o777})
		for n := range chosen[f].Filled(f.First, f.End()) {
			base.Hashes.Set(n, chosen[f].At(n))
		}
	}
	plan.Base.Set(p, base)
}

func (plan *recoveryPlanner) hashesOf(ctx context.Context, f trash.File, target *tree.Entry) (_ *tree.Hashes, readable bool) {
	if plan.TrashCheck == BySum && f.Sum == target.Hashes.Sum() {
		return &target.Hashes, true
	}
	hashes, err := plan.trash.Hash(ctx, f, plan.Key)
	return hashes, err == nil
}

// weigh returns the number of writes that moving a file with these hashes spares. It also returns the blocks of that
// file that differ from the target.
func weigh(f trash.File, hashes *tree.Hashes, present, target *tree.Entry) (gain int, overwritten []int64) {
	for n := range hashes.Filled(f.First, f.End()) {
		if hashes.At(n) == target.Hashes.At(n) {
			gain++
		} else {
			overwritten = append(overwritten, n)
		}
	}
	// The move cuts the present file off, so its blocks that are already right count against the move.
	for n := range present.Hashes.Filled(f.First, tree.Blocks(present.Size)) {
		if present.Hashes.At(n) == target.Hashes.At(n) {
			gain--
		}
	}
	return gain - len(overwritten), overwritten
}

// PackOverwritten packs the blocks of the trash that a restore is about to overwrite, because other states may borrow
// them. It fails with ErrFull if they take more than room.
func (st *States) PackOverwritten(r Recovery, room int64) error {
	files := trash.Reader{Trash: st.trash}
	defer files.Close()
	rescue := st.BeginRescue(room)
	var block tree.Block
	for f, overwritten := range r.overwritten {
		for _, n := range overwritten {
			if err := files.Read(f, n, f.Size, &block); err != nil {
				return fmt.Errorf("read %s: %w", st.trash.Abs(f), err)
			}
			if err := rescue.Add(&block); err != nil {
				return err
			}
		}
	}
	return rescue.Finish()
}
