package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// The last two digits of the ID of a saved state stand for its device.
const deviceTags = 100

// Saved is a saved state on one device.
type Saved struct {
	ID         uint64 `json:"id"`
	Device     string `json:"device"`
	DeviceName string `json:"device_name"`
	store.Point
}

func savedID(number, tag uint64) uint64 { return number*deviceTags + tag }

// AllSaved returns the saved states of all devices, oldest first.
func AllSaved(copies []DeviceCopy) (all []Saved) {
	for _, c := range copies {
		for _, p := range c.Points {
			all = append(all, Saved{ID: savedID(p.Number, c.idTag()), Device: c.Device, DeviceName: c.DeviceName, Point: p})
		}
	}
	sort.Slice(all, func(i, j int) bool {
		return cmp.Or(all[i].Time.Compare(all[j].Time), cmp.Compare(all[i].ID, all[j].ID)) < 0
	})
	return all
}

// tagsOf gives each member a tag that does not depend on which devices answer.
func tagsOf(members []api.Member) map[string]uint64 {
	var ids []string
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	tags := map[string]uint64{}
	var taken [deviceTags]bool
	for i, member := range slices.Sorted(slices.Values(ids)) {
		tag := tree.HashText(member) % deviceTags
		for i < deviceTags && taken[tag] {
			tag = (tag + 1) % deviceTags
		}
		taken[tag] = true
		tags[member] = tag
	}
	return tags
}

// idTag is the tag that a device has stored, or else the one of its member.
func (c DeviceCopy) idTag() uint64 { return *cmp.Or(c.Tag, &c.tag) }

// freeTag returns the tag of a device, or the next one that no other device uses.
func freeTag(device string, copies []DeviceCopy) (tag uint64, listed bool) {
	taken := map[uint64]bool{}
	for _, c := range copies {
		if c.Device == device {
			tag = c.tag
			listed = true
		} else {
			taken[c.idTag()] = true
		}
	}
	for taken[tag] && len(taken) < deviceTags {
		tag = (tag + 1) % deviceTags
	}
	return tag, listed
}

// keepTag stores the tag of this device, so that no change of the members changes the ID of a saved state.
func (r *Replica) keepTag(ctx context.Context) {
	for ctx.Err() == nil {
		v, changed := r.readView()
		if v.notes.Tag != nil || v.broken != nil || v.set == nil || len(v.points) == 0 {
			await(ctx, nil, changed)
			continue
		}
		asking, cancel := context.WithTimeout(ctx, 2*callTimeout)
		copies, _ := Copies(asking, r.Agent, r.Name) // after an error this device is not listed
		cancel()
		if tag, listed := freeTag(v.set.Device, copies); listed {
			_ = r.withStoreMetadata(ctx, func(_ context.Context, s *store.Store) error { return s.SetTag(tag) }) // or a later write stores it
		}
		clock.Sleep(ctx, heartbeat)
	}
}

// OfService reports whether the service has had all of a state.
func (s Saved) OfService() bool {
	foreign := []packstore.Reason{packstore.Initial, packstore.OwnData, packstore.Edited, packstore.Damaged, packstore.Imported}
	return !s.Partial && s.Lacks == "" && !slices.Contains(foreign, s.Reason)
}

// OnlyCopy reports whether a state has data that no other device has had.
func (s Saved) OnlyCopy() bool {
	return s.Reason != packstore.Unreadable && (s.Kept || s.Reason == packstore.Failover)
}

// SavedAt returns the newest whole state of the service that is not after a time, to the second.
func SavedAt(all []Saved, at time.Time) (Saved, bool) {
	for _, s := range slices.Backward(all) {
		if !s.Time.Truncate(time.Second).After(at) && s.OfService() {
			return s, true
		}
	}
	return Saved{}, false
}

// order asks a device for one change to its store.
type order struct {
	Drop  uint64 `json:"drop,omitempty"`  // the number of a saved state
	Yield string `json:"yield,omitempty"` // the ID of the data that may replace the device's own
}

// outcome carries an error that a repeated call would not change.
type outcome struct {
	Refusal string `json:"refusal,omitempty"`
	Lacks   string `json:"lacks,omitempty"` // of a saved.LackError
}

func outcomeOf(err error) outcome {
	if err != nil {
		lack, _ := errors.AsType[saved.LackError](err)
		return outcome{Refusal: err.Error(), Lacks: lack.File}
	}
	return outcome{}
}

func (o outcome) err() error {
	if o.Lacks != "" {
		return saved.LackError{File: o.Lacks}
	}
	if o.Refusal != "" {
		return errors.New(o.Refusal)
	}
	return nil
}

// Drop removes a saved state.
func Drop(ctx context.Context, agent Agent, name string, s Saved) error {
	answer, err := call[outcome](ctx, agent, name, topicOrder, s.Device, order{Drop: s.Number})
	if err = cmp.Or(err, answer.err()); err != nil {
		return fmt.Errorf("drop state %d on %s: %w", s.ID, s.DeviceName, err)
	}
	return nil
}

// Yield lets the present data of the service replace the larger data that a device has of its own. The
// device keeps that as a saved state.
func Yield(ctx context.Context, agent Agent, name, device string) error {
	set, err := agent.Data(ctx, name, "")
	if err != nil {
		return err
	}
	answer, err := call[outcome](ctx, agent, name, topicOrder, device, order{Yield: set.ID})
	return cmp.Or(err, answer.err())
}

func (r *Replica) serveOrder(ctx context.Context, _ string, o order) (outcome, error) {
	if o.Yield != "" {
		return outcomeOf(r.withStoreMetadata(ctx, func(_ context.Context, s *store.Store) error { return s.Yield(o.Yield) })), nil
	}
	return outcomeOf(r.withSavedStates(ctx, func(ctx context.Context, s store.Saved) error { return s.States().Drop(ctx, o.Drop) })), nil
}
