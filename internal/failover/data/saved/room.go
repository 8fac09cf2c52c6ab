package saved

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// PointBytes returns the room that the packs take without the kept states.
func (st *States) PointBytes() int64 { return max(st.packs.Usage().Bytes-st.ledger.KeptBytes, 0) }

func (st *States) limits() retention.Limits { return st.limitsWith(st.host.Room()) }

func (st *States) limitsWith(free int64) retention.Limits {
	usage := st.packs.Usage()
	share := float64(st.PointBytes()) / float64(usage.Bytes+1)
	limits := retention.LimitsOf(retention.Device{
		Free: free, Points: st.PointBytes(), Content: int64(share*float64(usage.Blobs)) * tree.BlockSize,
		Capacity: int64(min(memoryLimit()/catalogShare/packstore.BlobMemory, math.MaxInt32)) * tree.BlockSize,
	})
	limits.Copy = cmp.Or(st.config.CopyBytes, limits.Copy)
	return limits
}

// keepWithinShare keeps the restore points within their share of the room. It also frees the room of unused blocks once
// a day.
func (st *States) keepWithinShare(ctx context.Context) error {
	// The blocks of an import are about to be a kept state, so they must not push points out.
	grown := st.upkeep.grown && st.importing == nil
	exceeds := func() bool { return grown && st.PointBytes() > st.limits().Most }
	st.upkeep.grown = false
	if st.Runtime()-st.ledger.Cleaned < cleanEvery && !exceeds() {
		return nil
	}
	c := packstore.Cleaning{Lender: st.lender(), Goal: math.MaxInt64}
	switch st.host.Content().Role {
	// Nothing overwrites a standby's files unpacked, so the packs can drop their copies of the lent files.
	case Standby:
	// A holder packs nothing ahead, and its files change, so the packs keep exactly what the states use.
	case Holder:
		c.Lender = packstore.Lender{}
	// The folders cannot be relied on, so the packs keep their copies of the lent files.
	default:
		c.Lent = nil
	}
	// Cleaning also measures the kept states, which may show that the points are within their share.
	if _, err := st.clean(ctx, c); err != nil {
		return err
	}
	if !exceeds() {
		return nil
	}
	c.Goal = st.ledger.KeptBytes + st.limits().Goal
	if err := st.shrink(ctx, c, retention.Shortage{Level: retention.Tidy}); err != nil {
		return err
	}
	if st.limits().Catalog >= 0 || st.upkeep.grown {
		return nil
	}
	// The catalog exceeds its memory, so points end that could otherwise stay. The oldest unreplaced removal is spared.
	c.Unlimited = true
	short := retention.Shortage{Level: retention.Pressing}
	if points := st.unreplaced(); len(points) > 0 {
		short.Spared = []uint64{points[0].Number}
	}
	return st.shrink(ctx, c, short)
}

// shrink reduces the packs to c.Goal. It frees the room of unused blocks first, and ends points only for what is still
// missing. It repeats that until no further point ends.
func (st *States) shrink(ctx context.Context, c packstore.Cleaning, short retention.Shortage) error {
	for before := -1; before != len(st.packs.List()); {
		before = len(st.packs.List())
		cleaned, err := st.clean(ctx, c)
		if err != nil {
			return err
		}
		// The next Maintain goes on with the cleaning. No point ends before that has shown what is still missing.
		if cleaned.More {
			st.upkeep.grown = true
			return nil
		}
		short.Bytes = max(st.Usage().Bytes-c.Goal, 0)
		if err := st.endStates(cleaned.Frees, short); err != nil {
			return err
		}
	}
	return nil
}

// clean frees the room of unused blocks. The blocks of an unfinished import and of the points outside stay.
func (st *States) clean(ctx context.Context, c packstore.Cleaning) (packstore.Cleaned, error) {
	c.Index = cmp.Or(c.Index, new(tree.Index))
	c.Trash = st.trash
	if st.importing != nil {
		c.Pinned = append(c.Pinned, st.importing.edit.Index)
	}
	if outside := st.host.Outside(); outside != nil {
		base, err := outside.Borrowed()
		if err != nil {
			return packstore.Cleaned{}, err
		}
		c.Pinned = append(c.Pinned, cmp.Or(base, new(tree.Index)))
	}
	// Cleaning may drop blocks that the backlog counts as packed.
	st.backlog = backlog{}
	cleaned, err := st.packs.Clean(ctx, c)
	if err != nil && !IsFull(err) {
		return packstore.Cleaned{}, fmt.Errorf("free the room of saved states: %w", err)
	}
	st.ledger.KeptBytes = cleaned.Kept
	cleaned.More = cleaned.More && err == nil
	if !cleaned.More {
		st.ledger.Cleaned = st.Runtime()
	}
	return cleaned, nil
}

// describeStates describes the states for package retention. frees has the bytes that the end of each state frees.
func (st *States) describeStates(frees map[uint64]int64) (states []retention.State) {
	outside := st.host.Outside()
	for _, state := range st.packs.List() {
		spared := (outside != nil && state.Number <= outside.Last) || state.Number == st.chosen()
		states = append(states, retention.State{
			Number: state.Number, Age: st.Runtime() - state.Runtime, Size: frees[state.Number], Kept: state.Kept || spared,
			Routine: state.Reason == packstore.Routine, BeforeRemoval: st.isBeforeRemoval(state), Data: state.Used,
			Weak:   state.Lacks != "" || state.Reason == packstore.Damaged || state.Reason == packstore.Takeover,
			Unique: state.Reason == packstore.Replaced || state.Reason == packstore.Failover,
		})
	}
	return states
}

// endStates carries out the decision of package retention.
func (st *States) endStates(frees map[uint64]int64, short retention.Shortage) error {
	ends := retention.Decide(st.describeStates(frees), short)
	for _, number := range slices.Sorted(maps.Keys(ends)) {
		if ends[number] == retention.NoRoom {
			st.host.Shortened()
		}
		if err := st.packs.Drop(number); err != nil {
			return fmt.Errorf("end a restore point: %w", err)
		}
	}
	if err := st.expireTrash(); err != nil {
		return err
	}
	if len(ends) == 0 {
		return nil
	}
	return st.saveLedger()
}
