package saved

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Need describes the room that new data lacks.
type Need struct {
	// Dir is any directory on the disk that lacks the room.
	Dir   string
	Bytes int64
	Level retention.Level
	// KeepBlocksOf has blocks that must stay in the packs, or is nil.
	KeepBlocksOf *tree.Index
}

// Each call of Free reads the lists of all states, which is slow. So it frees at least one part in leastOfPoints of the
// points, or one part in leastOfTrash of the trash.
const (
	leastOfPoints = 8
	leastOfTrash  = 64
)

// Freeable returns the bytes that the restore points and their trash take on the disk of a directory.
func (st *States) Freeable(dir string) int64 {
	if st.HasOutside() {
		return 0
	}
	bytes := st.trash.Taken(dir).Bytes
	if st.hasPacksOn(dir) {
		bytes += st.PointBytes()
	}
	return bytes
}

func (st *States) hasPacksOn(dir string) bool {
	return tree.MountOf(dir) == tree.MountOf(st.config.Shown)
}

// Free gives up points and removed files until it has freed the room, and returns the bytes that are still missing. The
// package comment gives the order. What undoes an unreplaced removal goes last, or files that come and go would take
// its room although the data does not grow.
func (st *States) Free(ctx context.Context, need Need) (missing int64, err error) {
	f := freeing{States: st, Need: need}
	f.goal = f.taken() - need.Bytes
	if err := f.endPoints(ctx, retention.Shortage{Level: retention.Tidy}); err != nil {
		return 0, err
	}
	if err := f.giveUpRemovals(ctx); err != nil {
		return 0, err
	}
	if err := f.trim(nil); err != nil {
		return 0, err
	}
	if err := f.endPoints(ctx, retention.Shortage{Level: need.Level}); err != nil {
		return 0, err
	}
	return f.missing(), nil
}

// freeing is the state of one call of Free. Each of its steps does nothing once the goal is reached.
type freeing struct {
	*States
	Need
	// goal is what the packs and the trash may take together afterwards.
	goal int64
}

func (f freeing) taken() int64   { return f.Usage().Bytes + f.trash.Taken(f.Dir).Bytes }
func (f freeing) missing() int64 { return max(f.taken()-f.goal, 0) }

func (f freeing) endPoints(ctx context.Context, short retention.Shortage) error {
	if f.missing() == 0 || !f.hasPacksOn(f.Dir) {
		return nil
	}
	goal := f.Usage().Bytes - max(f.missing(), f.PointBytes()/leastOfPoints)
	return f.shrink(ctx, packstore.Cleaning{Lender: packstore.Lender{Index: f.KeepBlocksOf}, Goal: goal, Unlimited: true}, short)
}

func (f freeing) trim(spared func(trash.File) bool) error {
	if f.missing() == 0 {
		return nil
	}
	return f.TrimTrash(f.Dir, trash.Amount{Bytes: max(f.missing(), f.trash.Taken(f.Dir).Bytes/leastOfTrash)}, spared)
}

// giveUpRemovals first gives up all that no unreplaced removal needs. It then gives up the unreplaced removals from the
// newest on, which is the order in which growing data would replace them. It leaves the oldest one.
func (f freeing) giveUpRemovals(ctx context.Context) error {
	if f.missing() == 0 {
		return nil
	}
	protected := &removalPoints{files: map[trash.File]uint64{}}
	for _, point := range f.unreplaced() {
		if err := f.addRemovalPoint(ctx, protected, point); err != nil {
			return fmt.Errorf("find the files of a removal: %w", err)
		}
	}
	for ; len(protected.points) > 0; protected.points = protected.points[:len(protected.points)-1] {
		if err := f.trim(protected.needs); err != nil {
			return err
		}
		if err := f.endPoints(ctx, retention.Shortage{Level: retention.Pressing, Spared: protected.points}); err != nil {
			return err
		}
	}
	return nil
}

// freeRetryPause is the pause after a FreeForProgram that could not free enough.
const freeRetryPause = 10 * time.Minute

// FreeForProgram is Free for a program that writes to the disk itself. It gives up nothing if all points and the trash
// together are less than one part in leastOfPoints of what is needed.
func (st *States) FreeForProgram(ctx context.Context, dir string, bytes int64) error {
	inVain := time.Now().Before(st.upkeep.nextFree) && st.trash.Taken(dir).Files == 0
	if inVain || st.Freeable(dir) < bytes/leastOfPoints {
		return nil
	}
	// An import or a restore may itself use the reserve for a moment, which is no reason to end points.
	if st.importing != nil || st.chosen() != 0 {
		return nil
	}
	missing, err := st.Free(ctx, Need{Dir: dir, Bytes: bytes, Level: retention.Pressing})
	if missing > 0 {
		st.upkeep.nextFree = time.Now().Add(freeRetryPause)
	}
	return err
}
