package saved

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
)

// The list of the trash may take one part in trashShare of the memory. That is enough for more files than the folders
// may have.
const trashShare = 8

// Trash returns the trash of the saved states.
func (st *States) Trash() *trash.Trash { return st.trash }

// UsesTrash reports whether removed files must go to the trash. They must if the packs cannot hold all of the folders,
// or if a restore from the packs would not fit, since it passes through the journal.
func (st *States) UsesTrash() bool {
	return st.host.Content().Index.Used() > min(st.limits().Copy, st.host.Room())
}

// NoteRemoval marks the newest point as the last one before a removal or a truncation. The Host calls it once that
// point exists, and then saves the Ledger.
func (st *States) NoteRemoval() {
	points := slices.DeleteFunc(st.packs.List(), func(s packstore.State) bool { return s.Kept })
	var marked []uint64
	for i, p := range points {
		// The reason Deletion marks the point already.
		if p.Reason == packstore.Deletion {
			continue
		}
		if i == len(points)-1 || st.isBeforeRemoval(p) {
			marked = append(marked, p.Number)
		}
	}
	st.ledger.BeforeRemovals = marked
}

// isBeforeRemoval reports whether a state is the last one before a removal or a truncation.
func (st *States) isBeforeRemoval(s packstore.State) bool {
	return s.Reason == packstore.Deletion || slices.Contains(st.ledger.BeforeRemovals, s.Number)
}

// maxUnreplaced limits the protected removals, because a shortage has to read the list of each.
const maxUnreplaced = 16

func (st *States) unreplaced() []retention.State {
	points := retention.Unreplaced(st.describeStates(nil), st.host.Content().Index.Used())
	return points[:min(len(points), maxUnreplaced)]
}

// removalPoints has the points from before the unreplaced removals, oldest first, and the files of the trash that they
// need.
type removalPoints struct {
	points []uint64
	// files gives for each needed file the oldest of those points that needs it.
	files map[trash.File]uint64
}

func (w *removalPoints) needs(f trash.File) bool { return slices.Contains(w.points, w.files[f]) }

// addRemovalPoint adds a point, with the files of the trash that the folders have lost since. If new data has replaced
// most of those files, as with a camera that removes its oldest recordings, it adds only the files of the removal right
// after the point. Otherwise one old removal would protect the whole trash.
func (st *States) addRemovalPoint(ctx context.Context, protected *removalPoints, point retention.State) error {
	reader, err := st.OpenSnapshot(ctx, point.Number)
	if err != nil {
		return err
	}
	defer reader.Close()
	present := st.host.Content().Index
	var paths []string
	var lost int64
	for p, e := range reader.AllFiles.All() {
		if shrunk := e.Used() - present.Get(p).OrEmpty().Used(); shrunk > 0 {
			paths = append(paths, p)
			lost += shrunk
		}
	}
	// The data has shrunk by at least half of the bytes that the point has lost.
	mostlyUnreplaced := point.Data-present.Used() >= lost/2
	reader.SearchTrash(ctx, paths)
	protected.points = append(protected.points, point.Number)
	for _, p := range paths {
		for _, f := range reader.Trashed(p) {
			if mostlyUnreplaced || f.Point == point.Number {
				protected.files[f] = cmp.Or(protected.files[f], point.Number)
			}
		}
	}
	return nil
}

// expireTrash deletes the files that no remaining state can need, and the oldest files beyond the limit of the memory.
func (st *States) expireTrash() error {
	if st.HasOutside() {
		return nil
	}
	if st.trash.Vanished() {
		st.reviewSoon()
		return st.trash.List()
	}
	oldest := uint64(math.MaxUint64)
	for _, state := range st.packs.List() {
		if !state.Kept || state.Borrowed > 0 {
			oldest = min(oldest, state.Number)
		}
	}
	if err := st.trash.Expire(oldest); err != nil {
		return err
	}
	most := int64(min(memoryLimit()/trashShare/trash.FileMemory, math.MaxInt32))
	return st.TrimTrash(trash.AnyDisk, trash.Amount{Files: int64(len(st.trash.Files())) - most}, nil)
}

// TrimTrash gives up the oldest removed files on the disk of a directory. The states that borrowed those files stay,
// and lack them.
func (st *States) TrimTrash(dir string, wanted trash.Amount, spared func(trash.File) bool) error {
	if max(wanted.Bytes, wanted.Files) <= 0 || st.trash.Taken(dir).Files == 0 {
		return nil
	}
	// The state that is being restored may borrow any file of the trash.
	if st.chosen() != 0 {
		return nil
	}
	before := len(st.trash.Files())
	if err := st.trash.Trim(dir, wanted, spared); err != nil {
		return err
	}
	if len(st.trash.Files()) == before {
		return nil
	}
	st.host.Shortened()
	st.reviewSoon()
	return st.saveLedger()
}
