package saved

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// maxKept limits the kept states. Beyond it nothing that would have to be kept is overwritten.
const maxKept = 200

// repeatWithin is the age up to which a restore point stands for a new one with the same files.
const repeatWithin = time.Hour

var errTooManyKept = fmt.Errorf("%d states are kept on this device, which is the limit; remove some with: edgeraft data drop", maxKept)

// SavePoint makes the Content a restore point. What it cannot pack within the limit is borrowed.
func (k *Keeper) SavePoint(ctx context.Context, state history.State, limit Effort) (number uint64, err error) {
	if err := k.PackAhead(ctx, limit); err != nil {
		return 0, err
	}
	k.upkeep.grown = true
	return k.save(state, k.backlog.index, k.backlog.lent)
}

// SaveKept keeps some or all files of the folders. It borrows nothing.
func (k *Keeper) SaveKept(ctx context.Context, state history.State, index *tree.Index, room int64) (number uint64, err error) {
	state.Kept = true
	if state.Partial {
		k.addMissingDirs(index)
	}
	err = k.PackBlocks(ctx, Blocks{Index: index, Lineage: state.Lineage, Wanted: func(string, int64) bool { return true }}, room)
	if IsFull(err) {
		_, cleanErr := k.clean(ctx, history.Cleaning{Urgent: true}) // what the attempt has packed
		return 0, cmp.Or(cleanErr, err)
	}
	if err != nil {
		return 0, err
	}
	return k.save(state, index, nil)
}

// Repeats reports whether any restore point has what the Content would have as this state.
func (k *Keeper) Repeats(state history.State) bool {
	index := k.host.Content().Index
	return slices.ContainsFunc(k.history.List(), func(other history.State) bool { return !other.Kept && k.repeats(other, state, index) })
}

// save stores a state under a new number, unless it repeats the last one of its kind, as after an interruption or
// in a crash loop.
func (k *Keeper) save(state history.State, index *tree.Index, lent map[string]bool) (number uint64, err error) {
	alike := slices.DeleteFunc(k.history.List(), func(other history.State) bool { return other.Kept != state.Kept })
	if n := len(alike); n > 0 && k.repeats(alike[n-1], state, index) {
		return alike[n-1].Number, nil
	}
	if state.Kept && len(alike) >= maxKept {
		return 0, errTooManyKept
	}
	state.Made = time.Now()
	state.Runtime = k.Runtime()
	state.Number = k.ledger.NextNumber()
	if err := k.history.Save(state, index, lent); err != nil {
		return 0, err
	}
	if state.Kept {
		k.ledger.KeptBytes += index.Used()
		k.ledger.cleanSoon() // which measures that
	}
	return state.Number, nil
}

func (k *Keeper) repeats(earlier, state history.State, index *tree.Index) bool {
	ordinary := state.Reason == history.Routine || state.Reason == history.Takeover
	endsSooner := !earlier.Kept && k.Runtime()-earlier.Runtime > repeatWithin
	if endsSooner || earlier.Lacks != "" || !earlier.Sums.SameFiles(index.Sums()) {
		return false
	}
	return ordinary || (earlier.Reason == state.Reason && earlier.Edit == state.Edit && earlier.Time.Equal(state.Time))
}

// HasLineage reports whether any state has hashes with that key.
func (k *Keeper) HasLineage(lineage string) bool {
	return slices.ContainsFunc(k.history.List(), func(s history.State) bool { return s.Lineage == lineage })
}

// BorrowedKeys returns the lineages of the states that may need blocks of the folders.
func (k *Keeper) BorrowedKeys() map[string]bool {
	lineages := map[string]bool{}
	for _, state := range k.history.List() {
		if !state.StandsAlone() && state.Reason != history.Unreadable {
			lineages[state.Lineage] = true
		}
	}
	if k.Migrating() {
		lineages[tree.Lineage(k.ledger.Anchor.HashesID)] = true
	}
	return lineages
}
