package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/retention"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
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
}

// runtime is the time for which this directory has been open, in all. A power cut may take some of it back.
func (u *upkeep) runtime() time.Duration { return time.Since(u.zero) }

// Expire looks after the saved states. It may be called while the program runs.
func (s *Store) Expire(ctx context.Context) (err error) {
	u := &s.upkeep
	if err := s.migrate(ctx); err != nil {
		return fmt.Errorf("convert the restore points: %w", err)
	}
	if time.Since(u.audited) >= auditEvery {
		u.audited = time.Now()
		u.nextPack = 0
	}
	if u.nextPack, err = s.history.Audit(u.nextPack); err != nil {
		return fmt.Errorf("check the packs: %w", err)
	}
	if err := s.review(ctx); err != nil {
		return fmt.Errorf("check the saved states: %w", err)
	}
	if err := s.endStates(nil, retention.Shortage{}); err != nil {
		return err
	}
	if u.runtime()-s.state.Cleaned >= cleanEvery {
		if _, err := s.clean(ctx, s.needed(), math.MaxInt64); err != nil {
			return err
		}
	}
	if b := &s.backlog; (b.stalled || len(b.lent) > 0) && s.limits().Copy > b.quota+b.quota/4 {
		*b = backlog{}
	}
	if s.state.Phase == authoring && s.importing == nil && time.Since(u.used) >= catalogIdle {
		s.history.Release()
	}
	return nil
}

// review updates what the list says about the states that borrow, and after damage about all.
func (s *Store) review(ctx context.Context) error {
	u := &s.upkeep
	if u.damaged {
		s.reviewSoon()
		u.damaged = false
		s.backlog = backlog{} // the folders may have what is lost
		s.state.Cleaned = -cleanEvery
		_ = s.saveState() // or the next audit finds it again
	}
	if len(u.unreviewed) == 0 {
		s.reviewSoon()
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
		_, err := s.history.Read(limited, u.unreviewed[0], s.lender())
		if err != nil && !errors.Is(err, ErrNoPoint) && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		u.unreviewed = u.unreviewed[1:]
	}
	return nil
}

// reviewSoon is called when the list is likely to be out of date.
func (s *Store) reviewSoon() {
	u := &s.upkeep
	u.hurries = true
	for _, state := range slices.Backward(s.history.List()) {
		if (u.damaged || !state.StandsAlone()) && !slices.Contains(u.unreviewed, state.Number) {
			u.unreviewed = append(u.unreviewed, state.Number)
		}
	}
}

// pointBytes returns the room that the history takes without the kept states.
func (s *Store) pointBytes() int64 { return max(s.history.Usage().Bytes-s.state.KeptBytes, 0) }

func (s *Store) limits() retention.Limits {
	usage := s.history.Usage()
	share := float64(s.pointBytes()) / float64(usage.Bytes+1)
	limits := retention.LimitsOf(retention.Device{
		Free: s.room(), Points: s.pointBytes(), Content: int64(share*float64(usage.Blobs)) * tree.BlockSize,
		Capacity: int64(min(memoryLimit()/catalogShare/history.BlobMemory, math.MaxInt32)) * tree.BlockSize,
	})
	limits.Copy = cmp.Or(s.CopyBytes, limits.Copy)
	return limits
}

// needed names the blocks that are packed ahead. Only a standby at rest can be relied on for the lent ones.
func (s *Store) needed() history.Lender {
	lender := s.lender()
	if s.state.Phase != following || !s.hasVersion(s.state.ID) {
		lender.Lent = nil
	}
	return lender
}

// limitHistory keeps the restore points within their share of the room.
func (s *Store) limitHistory(ctx context.Context) error {
	limits := s.limits()
	if s.pointBytes() <= limits.Most {
		return nil
	}
	return s.shrink(ctx, s.needed(), retention.Shortage{Bytes: s.pointBytes() - limits.Goal})
}

// shrink frees room as far as it can: first that of dead blocks, and then that of the oldest restore points.
func (s *Store) shrink(ctx context.Context, keep history.Lender, short retention.Shortage) error {
	goal := s.history.Usage().Bytes - short.Bytes
	for before := -1; before != len(s.history.List()); {
		before = len(s.history.List())
		frees, err := s.clean(ctx, keep, goal)
		if err != nil {
			return err
		}
		short.Bytes = s.history.Usage().Bytes - goal
		if err := s.endStates(frees, short); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) clean(ctx context.Context, keep history.Lender, goal int64) (frees map[uint64]int64, err error) {
	c := history.Cleaning{Lender: keep, Goal: goal}
	if s.importing != nil {
		c.Pinned = append(c.Pinned, s.importing.edit.Index)
	}
	if s.migrating() {
		base, err := s.loadAnchor(s.state.Anchor.HashesEnd)
		if err != nil {
			return nil, err
		}
		c.Pinned = append(c.Pinned, cmp.Or(base, new(tree.Index)))
	}
	s.backlog = backlog{}
	cleaned, err := s.history.Clean(ctx, c)
	if err != nil && !IsFull(err) {
		return nil, fmt.Errorf("free the room of saved states: %w", err)
	}
	s.state.KeptBytes = cleaned.Kept
	if !cleaned.More {
		s.state.Cleaned = s.upkeep.runtime()
	}
	return cleaned.Frees, nil
}

// endStates carries out the decision of package retention.
func (s *Store) endStates(frees map[uint64]int64, short retention.Shortage) error {
	var states []retention.State
	for _, saved := range s.history.List() {
		spared := saved.Number == s.chosen || (s.migrating() && saved.Number <= s.state.Anchor.Number)
		states = append(states, retention.State{
			Number: saved.Number, Age: s.upkeep.runtime() - saved.Runtime, Size: frees[saved.Number], Kept: saved.Kept || spared,
			Routine: saved.Reason == Routine, Flawed: saved.Lacks != "" || saved.Reason == Damaged,
		})
	}
	ends := retention.Decide(states, short)
	for _, number := range slices.Sorted(maps.Keys(ends)) {
		if ends[number] == retention.NoRoom {
			s.state.ShortenedAt = time.Now()
		}
		if err := s.history.Drop(number); err != nil {
			return fmt.Errorf("end a restore point: %w", err)
		}
	}
	if len(ends) == 0 {
		return nil
	}
	if err := s.saveState(); err != nil && !IsFull(err) {
		return err
	}
	return nil
}
