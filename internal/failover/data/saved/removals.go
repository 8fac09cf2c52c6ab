package saved

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
)

// trashShare is the part of the memory that the list of the trash may take. That is more files than the folders may have.
const trashShare = 8

// Trash returns that of the saved states.
func (k *Keeper) Trash() *trash.Trash { return k.trash }

// UsesTrash reports whether removed files must go there: either the packs cannot have all of the folders, or a restore
// from them, which passes through the journal, would not fit.
func (k *Keeper) UsesTrash() bool {
	return k.host.Content().Index.Used() > min(k.limits().Copy, k.host.Room())
}

// NoteRemoval is called when the content before a removal or a truncation has its point. The Host then saves the Ledger.
func (k *Keeper) NoteRemoval() {
	points := slices.DeleteFunc(k.history.List(), func(s history.State) bool { return s.Kept })
	var guards []uint64
	for i, p := range points {
		if p.Reason == history.Deletion { // its reason says so
			continue
		}
		if i == len(points)-1 || k.guards(p) {
			guards = append(guards, p.Number)
		}
	}
	k.ledger.Guards = guards
}

func (k *Keeper) guards(s history.State) bool {
	return s.Reason == history.Deletion || slices.Contains(k.ledger.Guards, s.Number)
}

// maxUnreplaced limits the lists that a shortage reads.
const maxUnreplaced = 16

func (k *Keeper) unreplaced() []retention.State {
	points := retention.Unreplaced(k.describeStates(nil), k.host.Content().Index.Used())
	return points[:min(len(points), maxUnreplaced)]
}

// waysBack has the points from before the unreplaced removals, oldest first, and what they need of the trash.
type waysBack struct {
	points []uint64
	files  map[trash.File]uint64 // with the oldest of those points that needs each
}

func (w *waysBack) needs(f trash.File) bool { return slices.Contains(w.points, w.files[f]) }

// addWayBack takes all files that the point has lost. Once new data has replaced most of those, as with a camera that removes
// its oldest recordings, it takes only those of the removal itself.
func (k *Keeper) addWayBack(ctx context.Context, ways *waysBack, point retention.State) error {
	reader, err := k.OpenSnapshot(ctx, point.Number)
	if err != nil {
		return err
	}
	defer reader.Close()
	present := k.host.Content().Index
	var paths []string
	var lost int64
	for p, e := range reader.List.All() {
		if shrunk := e.Used() - present.Get(p).OrEmpty().Used(); shrunk > 0 {
			paths = append(paths, p)
			lost += shrunk
		}
	}
	takesAll := point.Data-present.Used() >= lost/2
	reader.SearchTrash(ctx, paths)
	ways.points = append(ways.points, point.Number)
	for _, p := range paths {
		for _, f := range reader.Trashed(p) {
			if takesAll || f.Point == point.Number {
				ways.files[f] = cmp.Or(ways.files[f], point.Number)
			}
		}
	}
	return nil
}

// expireTrash deletes the files whose last restore point has ended, and those for which there is no memory.
func (k *Keeper) expireTrash() error {
	if k.Migrating() {
		return nil
	}
	if k.trash.Vanished() {
		k.reviewSoon()
		return k.trash.List()
	}
	oldest := uint64(math.MaxUint64)
	for _, state := range k.history.List() {
		if !state.Kept || state.Borrowed > 0 {
			oldest = min(oldest, state.Number)
		}
	}
	if err := k.trash.Expire(oldest); err != nil {
		return err
	}
	most := int64(min(memoryLimit()/trashShare/trash.FileMemory, math.MaxInt32))
	return k.TrimTrash(trash.AnyDisk, trash.Amount{Files: int64(len(k.trash.Files())) - most}, nil)
}

// TrimTrash gives up the oldest removed files on the disk of a directory. Their states stay, and lack them.
func (k *Keeper) TrimTrash(dir string, wanted trash.Amount, spared func(trash.File) bool) error {
	if max(wanted.Bytes, wanted.Files) <= 0 || k.trash.Taken(dir).Files == 0 {
		return nil
	}
	if k.chosen() != 0 {
		return nil
	}
	before := len(k.trash.Files())
	if err := k.trash.Trim(dir, wanted, spared); err != nil {
		return err
	}
	if len(k.trash.Files()) == before {
		return nil
	}
	k.host.Shortened()
	k.reviewSoon()
	return k.saveLedger()
}
