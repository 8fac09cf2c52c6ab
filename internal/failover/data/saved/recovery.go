package saved

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Recovery is the part of a restore that takes files out of the trash, so that they need no room.
type Recovery struct {
	Moves []trash.Move
	// Base describes the folders after those moves. Each file first loses its blocks from that of its first move on.
	Base *tree.Index

	spoiled map[trash.File][]int64 // the blocks that the restore then overwrites
}

// Proof says how a Recovery learns the content of the trash.
type Proof int

// The proofs.
const (
	BySum  Proof = iota // where possible; it is enough for an estimate of the room
	ByRead              // of each block
)

// Restoration describes a restore. Both indexes have hashes with the Key.
type Restoration struct {
	Present, Target *tree.Index
	Key             tree.Key
	Proof           Proof
}

// PlanRecovery chooses the files of the trash that spare a restore more writes than they cause.
func (r *SnapshotReader) PlanRecovery(ctx context.Context, job Restoration) (Recovery, error) {
	plan := recoveryPlanner{
		Restoration: job, trash: r.keeper.trash,
		Recovery: Recovery{Base: job.Present.Clone(), spoiled: map[trash.File][]int64{}},
	}
	if len(r.keeper.trash.Files()) == 0 {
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
		_, taken := plan.spoiled[f]
		overlaps := func(other trash.File) bool { return f.First < other.End() && other.First < f.End() }
		if taken || slices.ContainsFunc(moved, overlaps) {
			continue
		}
		hashes, readable := plan.hashesOf(ctx, f, target)
		if !readable {
			continue
		}
		if gain, spoiled := weigh(f, hashes, plan.Present.Get(p).OrEmpty(), target); gain > 0 {
			plan.spoiled[f] = spoiled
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
		base.Put(tree.Meta{Kind: tree.File, Size: f.Size, Mode: ^target.Mode & 0o777}) // another mode makes the restore set all metadata
		for n := range chosen[f].Filled(f.First, f.End()) {
			base.Hashes.Set(n, chosen[f].At(n))
		}
	}
	plan.Base.Set(p, base)
}

func (plan *recoveryPlanner) hashesOf(ctx context.Context, f trash.File, target *tree.Entry) (_ *tree.Hashes, readable bool) {
	if plan.Proof == BySum && f.Sum == target.Hashes.Sum() {
		return &target.Hashes, true
	}
	hashes, err := plan.trash.Hash(ctx, f, plan.Key)
	return hashes, err == nil
}

// weigh returns the number of writes that the move of a file with these hashes spares, and its blocks that the target
// does not have.
func weigh(f trash.File, hashes *tree.Hashes, present, target *tree.Entry) (gain int, spoiled []int64) {
	for n := range hashes.Filled(f.First, f.End()) {
		if hashes.At(n) == target.Hashes.At(n) {
			gain++
		} else {
			spoiled = append(spoiled, n)
		}
	}
	for n := range present.Hashes.Filled(f.First, tree.Blocks(present.Size)) {
		if present.Hashes.At(n) == target.Hashes.At(n) {
			gain--
		}
	}
	return gain - len(spoiled), spoiled
}

// PackSpoiled saves the blocks that a Recovery takes from the other states. It fails with ErrFull beyond room.
func (k *Keeper) PackSpoiled(r Recovery, room int64) error {
	files := trash.Reader{Trash: k.trash}
	defer files.Close()
	rescue := k.BeginRescue(room)
	var block tree.Block
	for f, spoiled := range r.spoiled {
		for _, n := range spoiled {
			if err := files.Read(f, n, f.Size, &block); err != nil {
				return fmt.Errorf("read %s: %w", k.trash.Abs(f), err)
			}
			if err := rescue.Add(&block); err != nil {
				return err
			}
		}
	}
	return rescue.Finish()
}
