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
	// The packs are read after a start, and then once in each auditEvery.
	auditEvery = 7 * 24 * time.Hour
	// One Maintain reviews states for upkeepFor, and gives a review up after reviewLimit. Routine reviews
	// take at most one part in reviewShare of the time.
	upkeepFor   = time.Second
	reviewLimit = 20 * time.Second
	reviewShare = 200
	// The catalog of the packs may take one part in catalogShare of the memory. A holder frees the catalog when it has
	// been unused for catalogIdle.
	catalogShare = 12
	catalogIdle  = time.Minute
)

var memoryLimit = sync.OnceValue(memory.Limit)

// upkeep is the progress of the periodic work on the saved states. None of it is stored.
type upkeep struct {
	// zero is the instant from which Runtime counts. It has a reading of the monotonic clock.
	zero time.Time
	// used is when an export, a restore or another device last used the catalog.
	used time.Time
	// damaged means that damage was found, and that Review has yet to look at all states.
	damaged bool
	// unreviewed has the states that the next reviews read.
	unreviewed []uint64
	nextReview time.Time
	// hurries means that those reviews do not wait for nextReview.
	hurries bool
	// audited is when the present reading of all packs began, and nextPack is where it goes on.
	audited  time.Time
	nextPack uint32
	// nextFree is the time before which FreeForProgram would be in vain again.
	nextFree time.Time
	// grown means that the packs have grown since their size was last compared with its limit.
	grown bool
}

// Runtime returns the total time for which this directory has been open. A power cut may take some of it back.
func (st *States) Runtime() time.Duration { return time.Since(st.upkeep.zero) }

// Maintain does one step of all periodic work on the saved states. It may be called while the program runs.
func (st *States) Maintain(ctx context.Context) (err error) {
	u := &st.upkeep
	if time.Since(u.audited) >= auditEvery {
		u.audited = time.Now()
		u.nextPack = 0
		u.unreviewed = nil
		// All states are reviewed, because only the list of a state shows that a whole pack is gone.
		for _, state := range slices.Backward(st.packs.List()) {
			u.unreviewed = append(u.unreviewed, state.Number)
		}
		if err := st.packs.AuditStates(); err != nil {
			return fmt.Errorf("check the files of the states: %w", err)
		}
	}
	if u.nextPack, _, err = st.packs.Audit(u.nextPack); err != nil {
		return fmt.Errorf("check the packs: %w", err)
	}
	// The review comes before states end, because retention must know which states still have all their files.
	if err := st.Review(ctx); err != nil {
		return fmt.Errorf("check the saved states: %w", err)
	}
	if err := st.endStates(nil, retention.Shortage{}); err != nil {
		return err
	}
	if err := st.keepWithinShare(ctx); err != nil {
		return err
	}
	// With clearly more room, more files can get a copy. The margin of a quarter keeps small changes of the room from
	// planning the backlog again and again.
	if b := &st.backlog; (b.stalled || len(b.lent) > 0) && st.limits().Copy > b.quota+b.quota/4 {
		*b = backlog{}
	}
	if st.host.Content().Role == Holder && st.importing == nil && time.Since(u.used) >= catalogIdle {
		st.release()
	}
	return nil
}

// Review reads states, to update what they borrow and lack. It reads the states that are not complete in the packs, and
// after damage all states.
func (st *States) Review(ctx context.Context) error {
	u := &st.upkeep
	if u.damaged {
		st.reviewSoon()
		u.damaged = false
		// The folders may still have the lost blocks, so they are packed again.
		st.backlog = backlog{}
		st.ledger.cleanSoon()
		// If the ledger cannot be saved, the next audit finds the damage again.
		_ = st.host.SaveLedger()
	}
	if len(u.unreviewed) == 0 {
		st.reviewSoon()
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
		_, err := st.packs.Read(limited, u.unreviewed[0], st.lender())
		if err != nil && !errors.Is(err, ErrNoState) && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		u.unreviewed = u.unreviewed[1:]
	}
	return nil
}

// reviewSoon makes the next Review read the states without a pause. It is called when what they borrow or lack has
// probably changed.
func (st *States) reviewSoon() {
	u := &st.upkeep
	u.hurries = true
	for _, state := range slices.Backward(st.packs.List()) {
		settled := state.StandsAlone() && !st.packs.HasOneCopy(state.Number)
		if (u.damaged || !settled) && !slices.Contains(u.unreviewed, state.Number) {
			u.unreviewed = append(u.unreviewed, state.Number)
		}
	}
}
