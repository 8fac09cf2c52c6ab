package saved

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// maxKept limits the kept states. At the limit, no content that would have to be kept is overwritten.
const maxKept = 200

// repeatWithin is the age up to which a restore point stands in for a new one with the same files. An older point would
// expire too soon.
const repeatWithin = time.Hour

var errTooManyKept = fmt.Errorf("%d states are kept on this device, which is the limit; remove some with: edgeraft data drop", maxKept)

// SavePoint saves the Host's Content as a restore point. The point borrows what cannot be packed within the limit.
func (st *States) SavePoint(ctx context.Context, state packstore.State, limit Effort) (number uint64, err error) {
	if err := st.PackAhead(ctx, limit); err != nil {
		return 0, err
	}
	st.upkeep.grown = true
	return st.save(state, st.backlog.index, st.backlog.lent)
}

// SaveKept saves some or all files of the folders as a kept state, which borrows nothing.
func (st *States) SaveKept(ctx context.Context, state packstore.State, index *tree.Index, room int64) (number uint64, err error) {
	state.Kept = true
	if state.Edit != "" {
		if err := st.makeRoomForEdit(ctx); err != nil {
			return 0, err
		}
	}
	if state.Partial {
		st.addMissingDirs(index)
	}
	err = st.PackBlocks(ctx, Blocks{Index: index, Lineage: state.Lineage, Wanted: func(string, int64) bool { return true }}, room)
	if IsFull(err) {
		// The blocks that the failed attempt has packed are freed at once, because the disk is full.
		_, cleanErr := st.clean(ctx, packstore.Cleaning{Unlimited: true})
		return 0, cmp.Or(cleanErr, err)
	}
	if err != nil {
		return 0, err
	}
	return st.save(state, index, nil)
}

// Repeats reports whether any restore point can stand in for the Host's Content as this state.
func (st *States) Repeats(state packstore.State) bool {
	index := st.host.Content().Index
	return slices.ContainsFunc(st.packs.List(), func(other packstore.State) bool { return !other.Kept && st.repeats(other, state, index) })
}

// save stores a state under a new number. If the newest state of its kind can stand in for it, save returns that
// state's number instead. Otherwise an interrupted step or a crash loop would add the same state again and again.
func (st *States) save(state packstore.State, index *tree.Index, lent map[string]bool) (number uint64, err error) {
	alike := slices.DeleteFunc(st.packs.List(), func(other packstore.State) bool { return other.Kept != state.Kept })
	if n := len(alike); n > 0 && st.repeats(alike[n-1], state, index) {
		return alike[n-1].Number, nil
	}
	if state.Kept && len(alike) >= maxKept {
		return 0, errTooManyKept
	}
	state.Made = time.Now()
	state.Runtime = st.Runtime()
	state.Number = st.ledger.NextNumber()
	if err := st.packs.Save(state, index, lent); err != nil {
		return 0, err
	}
	if state.Kept {
		st.ledger.KeptBytes += index.Used()
		// The size is an upper bound, until the next cleaning measures it.
		st.ledger.cleanSoon()
	}
	return state.Number, nil
}

// repeats reports whether an earlier state can stand in for a new one. A state with a special reason needs an earlier
// state of the same event, because a person looks for it under that reason.
func (st *States) repeats(earlier, state packstore.State, index *tree.Index) bool {
	ordinary := state.Reason == packstore.Routine || state.Reason == packstore.Takeover
	endsSooner := !earlier.Kept && st.Runtime()-earlier.Runtime > repeatWithin
	if endsSooner || earlier.Lacks != "" || !earlier.Sums.SameFiles(index.Sums()) {
		return false
	}
	return ordinary || (earlier.Reason == state.Reason && earlier.Edit == state.Edit && earlier.Time.Equal(state.Time))
}

// HasLineage reports whether any state belongs to a lineage.
func (st *States) HasLineage(lineage string) bool {
	return slices.ContainsFunc(st.packs.List(), func(s packstore.State) bool { return s.Lineage == lineage })
}

// BorrowingLineages returns the lineages of the states that may need blocks of the folders.
func (st *States) BorrowingLineages() map[string]bool {
	lineages := map[string]bool{}
	for _, state := range st.packs.List() {
		if !state.StandsAlone() && state.Reason != packstore.Unreadable {
			lineages[state.Lineage] = true
		}
	}
	if outside := st.host.Outside(); outside != nil {
		lineages[outside.Lineage] = true
	}
	return lineages
}
