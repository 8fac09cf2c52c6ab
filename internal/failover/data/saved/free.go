package saved

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Need is room that new data lacks.
type Need struct {
	Dir    string // on the disk that lacks it
	Bytes  int64
	Level  retention.Level
	Spared *tree.Index // whose blocks stay, or nil
}

// Each Free reads all lists. So it frees at least these parts of the ordinary points and of the trash.
const (
	leastOfPoints = 8
	leastOfTrash  = 64
)

// Freeable returns the bytes that the restore points and their trash take on the disk of a directory.
func (k *Keeper) Freeable(dir string) int64 {
	if k.Migrating() {
		return 0
	}
	bytes := k.trash.Taken(dir).Bytes
	if k.hasPacksOn(dir) {
		bytes += k.PointBytes()
	}
	return bytes
}

func (k *Keeper) hasPacksOn(dir string) bool {
	return tree.MountOf(dir) == tree.MountOf(k.config.Shown)
}

// Free gives up room as far as it can, and returns the bytes that are still missing. The ways back from unreplaced
// removals go last, or files that come and go would take their room although the data does not grow.
func (k *Keeper) Free(ctx context.Context, need Need) (missing int64, err error) {
	f := freeing{Keeper: k, Need: need}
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

// freeing is one call of Free. Each of its steps does nothing once the goal is reached.
type freeing struct {
	*Keeper
	Need
	goal int64
}

func (f freeing) taken() int64   { return f.Usage().Bytes + f.trash.Taken(f.Dir).Bytes }
func (f freeing) missing() int64 { return max(f.taken()-f.goal, 0) }

func (f freeing) endPoints(ctx context.Context, short retention.Shortage) error {
	if f.missing() == 0 || !f.hasPacksOn(f.Dir) {
		return nil
	}
	goal := f.Usage().Bytes - max(f.missing(), f.PointBytes()/leastOfPoints)
	return f.shrink(ctx, history.Cleaning{Lender: history.Lender{Index: f.Spared}, Goal: goal, Urgent: true}, short)
}

func (f freeing) trim(spared func(trash.File) bool) error {
	if f.missing() == 0 {
		return nil
	}
	return f.TrimTrash(f.Dir, trash.Amount{Bytes: max(f.missing(), f.trash.Taken(f.Dir).Bytes/leastOfTrash)}, spared)
}

// giveUpRemovals takes the replaced ones first, and then the others from the newest on, as growing data would reach their
// sizes. It leaves the oldest.
func (f freeing) giveUpRemovals(ctx context.Context) error {
	if f.missing() == 0 {
		return nil
	}
	ways := &waysBack{files: map[trash.File]uint64{}}
	for _, point := range f.unreplaced() {
		if err := f.addWayBack(ctx, ways, point); err != nil {
			return fmt.Errorf("find the files of a removal: %w", err)
		}
	}
	for ; len(ways.points) > 0; ways.points = ways.points[:len(ways.points)-1] {
		if err := f.trim(ways.needs); err != nil {
			return err
		}
		if err := f.endPoints(ctx, retention.Shortage{Level: retention.Pressing, Spared: ways.points}); err != nil {
			return err
		}
	}
	return nil
}

// wayPause follows a MakeWay that could not free enough.
const wayPause = 10 * time.Minute

// MakeWay is Free for a program that writes to the disk itself. It gives up nothing for a small gain.
func (k *Keeper) MakeWay(ctx context.Context, dir string, bytes int64) error {
	inVain := time.Now().Before(k.upkeep.nextWay) && k.trash.Taken(dir).Files == 0
	if inVain || k.Freeable(dir) < bytes/leastOfPoints {
		return nil
	}
	if k.importing != nil || k.chosen() != 0 { // those may use the reserve for a moment
		return nil
	}
	missing, err := k.Free(ctx, Need{Dir: dir, Bytes: bytes, Level: retention.Pressing})
	if missing > 0 {
		k.upkeep.nextWay = time.Now().Add(wayPause)
	}
	return err
}
