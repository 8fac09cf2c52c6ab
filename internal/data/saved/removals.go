package saved

import (
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/data/saved/trash"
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

// expireTrash deletes the files whose last restore point has ended, and those for which there is no memory.
func (k *Keeper) expireTrash() error {
	if k.Migrating() {
		return nil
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
	return k.TrimTrash(trash.AnyDisk, trash.Amount{Files: int64(len(k.trash.Files())) - most})
}

// TrimTrash gives up the oldest removed files on the disk of a directory. Their states stay, and lack them.
func (k *Keeper) TrimTrash(dir string, wanted trash.Amount) error {
	if max(wanted.Bytes, wanted.Files) <= 0 || k.trash.Taken(dir).Files == 0 {
		return nil
	}
	if k.chosen() != 0 {
		return nil
	}
	k.host.Shortened()
	k.reviewSoon()
	if err := k.trash.Trim(dir, wanted); err != nil {
		return err
	}
	return k.saveLedger()
}
