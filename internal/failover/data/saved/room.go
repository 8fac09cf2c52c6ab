package saved

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// PointBytes returns the room that the history takes without the kept states.
func (k *Keeper) PointBytes() int64 { return max(k.history.Usage().Bytes-k.ledger.KeptBytes, 0) }

func (k *Keeper) limits() retention.Limits { return k.limitsWith(k.host.Room()) }

func (k *Keeper) limitsWith(free int64) retention.Limits {
	usage := k.history.Usage()
	share := float64(k.PointBytes()) / float64(usage.Bytes+1)
	limits := retention.LimitsOf(retention.Device{
		Free: free, Points: k.PointBytes(), Content: int64(share*float64(usage.Blobs)) * tree.BlockSize,
		Capacity: int64(min(memoryLimit()/catalogShare/history.BlobMemory, math.MaxInt32)) * tree.BlockSize,
	})
	limits.Copy = cmp.Or(k.config.CopyBytes, limits.Copy)
	return limits
}

// tidy keeps the restore points within their share of the room, and frees that of dead blocks daily.
func (k *Keeper) tidy(ctx context.Context) error {
	grown := k.upkeep.grown && k.importing == nil // its blocks are about to be a kept state
	exceeds := func() bool { return grown && k.PointBytes() > k.limits().Most }
	k.upkeep.grown = false
	if k.Runtime()-k.ledger.Cleaned < cleanEvery && !exceeds() {
		return nil
	}
	c := history.Cleaning{Lender: k.lender(), Goal: math.MaxInt64}
	switch k.host.Content().Role {
	case Standby:
	case Holder: // it packs nothing ahead
		c.Lender = history.Lender{}
	default: // the folders cannot be relied on
		c.Lent = nil
	}
	if _, err := k.clean(ctx, c); err != nil { // it also measures the kept states
		return err
	}
	if !exceeds() {
		return nil
	}
	c.Goal = k.ledger.KeptBytes + k.limits().Goal
	if err := k.shrink(ctx, c, retention.Shortage{Level: retention.Tidy}); err != nil {
		return err
	}
	if k.limits().Catalog >= 0 || k.upkeep.grown {
		return nil
	}
	c.Urgent = true
	short := retention.Shortage{Level: retention.Pressing}
	if points := k.unreplaced(); len(points) > 0 {
		short.Spared = []uint64{points[0].Number}
	}
	return k.shrink(ctx, c, short)
}

// shrink first frees the room of dead blocks, and then that of the oldest restore points. The Goal decides the bytes of the shortage.
func (k *Keeper) shrink(ctx context.Context, c history.Cleaning, short retention.Shortage) error {
	for before := -1; before != len(k.history.List()); {
		before = len(k.history.List())
		cleaned, err := k.clean(ctx, c)
		if err != nil {
			return err
		}
		if cleaned.More { // the next Expire goes on
			k.upkeep.grown = true
			return nil
		}
		short.Bytes = max(k.Usage().Bytes-c.Goal, 0)
		if err := k.endStates(cleaned.Frees, short); err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) clean(ctx context.Context, c history.Cleaning) (history.Cleaned, error) {
	c.Index = cmp.Or(c.Index, new(tree.Index))
	c.Trash = k.trash
	if k.importing != nil {
		c.Pinned = append(c.Pinned, k.importing.edit.Index)
	}
	if k.Migrating() {
		base, err := k.config.LoadAnchor(k.ledger.Anchor.HashesEnd)
		if err != nil {
			return history.Cleaned{}, err
		}
		c.Pinned = append(c.Pinned, cmp.Or(base, new(tree.Index)))
	}
	k.backlog = backlog{}
	cleaned, err := k.history.Clean(ctx, c)
	if err != nil && !IsFull(err) {
		return history.Cleaned{}, fmt.Errorf("free the room of saved states: %w", err)
	}
	k.ledger.KeptBytes = cleaned.Kept
	cleaned.More = cleaned.More && err == nil
	if !cleaned.More {
		k.ledger.Cleaned = k.Runtime()
	}
	return cleaned, nil
}

// describeStates takes the bytes that the end of each state frees.
func (k *Keeper) describeStates(frees map[uint64]int64) (states []retention.State) {
	for _, state := range k.history.List() {
		converted := k.Migrating() && state.Number <= k.ledger.Anchor.Number
		spared := converted || state.Number == k.chosen()
		states = append(states, retention.State{
			Number: state.Number, Age: k.Runtime() - state.Runtime, Size: frees[state.Number], Kept: state.Kept || spared,
			Routine: state.Reason == history.Routine, Guards: k.guards(state), Data: state.Used,
			Weak:   state.Lacks != "" || state.Reason == history.Damaged || state.Reason == history.Takeover,
			Unique: state.Reason == history.Replaced || state.Reason == history.Failover,
		})
	}
	return states
}

// endStates carries out the decision of package retention.
func (k *Keeper) endStates(frees map[uint64]int64, short retention.Shortage) error {
	ends := retention.Decide(k.describeStates(frees), short)
	for _, number := range slices.Sorted(maps.Keys(ends)) {
		if ends[number] == retention.NoRoom {
			k.host.Shortened()
		}
		if err := k.history.Drop(number); err != nil {
			return fmt.Errorf("end a restore point: %w", err)
		}
	}
	if err := k.expireTrash(); err != nil {
		return err
	}
	if len(ends) == 0 {
		return nil
	}
	return k.saveLedger()
}
