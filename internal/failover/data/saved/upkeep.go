package saved

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/sys/memory"
)

const (
	cleanEvery = 24 * time.Hour
	// The packs are read after a start, and then after auditEvery.
	auditEvery = 7 * 24 * time.Hour
	// One Expire converts or reviews states for upkeepFor, and gives a review up after reviewLimit. Routine reviews take
	// one part in reviewShare of the time at most.
	upkeepFor   = time.Second
	reviewLimit = 20 * time.Second
	reviewShare = 200
	// The catalog of the packs may take one part in catalogShare of the memory. A holder frees it after catalogIdle.
	catalogShare = 12
	catalogIdle  = time.Minute
)

var memoryLimit = sync.OnceValue(memory.Limit)

// upkeep is the progress of the periodic work on the saved states.
type upkeep struct {
	zero       time.Time // of the runtime, with a reading of the monotonic clock
	used       time.Time // by an export or an import
	damaged    bool      // and the states have yet to learn of it
	unreviewed []uint64
	nextReview time.Time
	hurries    bool // and does not wait for that
	audited    time.Time
	nextPack   uint32
	converting bool
	nextWay    time.Time // before which MakeWay would be in vain again
	grown      bool      // since the size was compared with its limit
}

// Runtime is the time for which this directory has been open, in all. A power cut may take some of it back.
func (k *Keeper) Runtime() time.Duration { return time.Since(k.upkeep.zero) }

// Expire looks after the saved states. It may be called while the program runs.
func (k *Keeper) Expire(ctx context.Context) (err error) {
	u := &k.upkeep
	if err := k.migrate(ctx); err != nil {
		return fmt.Errorf("convert the restore points: %w", err)
	}
	if time.Since(u.audited) >= auditEvery {
		u.audited = time.Now()
		u.nextPack = 0
		u.unreviewed = nil
		for _, state := range slices.Backward(k.history.List()) { // only its list shows that a whole pack is gone
			u.unreviewed = append(u.unreviewed, state.Number)
		}
		if err := k.history.AuditStates(); err != nil {
			return fmt.Errorf("check the files of the states: %w", err)
		}
	}
	if u.nextPack, _, err = k.history.Audit(u.nextPack); err != nil {
		return fmt.Errorf("check the packs: %w", err)
	}
	if err := k.Review(ctx); err != nil {
		return fmt.Errorf("check the saved states: %w", err)
	}
	if err := k.endStates(nil, retention.Shortage{}); err != nil {
		return err
	}
	if err := k.tidy(ctx); err != nil {
		return err
	}
	if b := &k.backlog; (b.stalled || len(b.lent) > 0) && k.limits().Copy > b.quota+b.quota/4 {
		*b = backlog{}
	}
	if k.host.Content().Role == Holder && k.importing == nil && time.Since(u.used) >= catalogIdle {
		k.release()
	}
	return nil
}

// Review updates what the list says about the states that borrow, and after damage about all.
func (k *Keeper) Review(ctx context.Context) error {
	u := &k.upkeep
	if u.damaged {
		k.reviewSoon()
		u.damaged = false
		k.backlog = backlog{} // the folders may have what is lost
		k.ledger.cleanSoon()
		_ = k.host.SaveLedger() // or the next audit finds it again
	}
	if len(u.unreviewed) == 0 {
		k.reviewSoon()
		u.hurries = false
	}
	began := time.Now()
	if !u.hurries && began.Before(u.nextReview) {
		return nil
	}
	defer func() { u.nextReview = time.Now().Add(reviewShare * time.Since(began)) }()
	limited, cancel := context.WithTimeout(ctx, reviewLimit)
	defer cancel()
	for len(u.unreviewed) > 0 && time.Since(began) < upkeepFor {
		_, err := k.history.Read(limited, u.unreviewed[0], k.lender())
		if err != nil && !errors.Is(err, ErrNoPoint) && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		u.unreviewed = u.unreviewed[1:]
	}
	return nil
}

// reviewSoon is called when the list is likely to be out of date.
func (k *Keeper) reviewSoon() {
	u := &k.upkeep
	u.hurries = true
	for _, state := range slices.Backward(k.history.List()) {
		settled := state.StandsAlone() && !k.history.Single(state.Number)
		if (u.damaged || !settled) && !slices.Contains(u.unreviewed, state.Number) {
			u.unreviewed = append(u.unreviewed, state.Number)
		}
	}
}
