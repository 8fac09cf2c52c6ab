package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// A saved state that lacks something asks the other devices for it: in the background, and before an export or a restore.

const (
	// The pause between two attempts in the background doubles up to lastHealPause. They take one part in healShare of
	// the time at most, and give up a look at a state after healLimit, because the stream waits meanwhile.
	lastHealPause = 10 * time.Minute
	healShare     = 20
	healLimit     = 20 * time.Second
	// deliveryBlocks are stored together.
	deliveryBlocks = 512
)

func (r *Replica) findBlocks(ctx context.Context, _ string, wants saved.Wants) (found [][]byte, err error) {
	err = r.retryWithSavedStates(ctx, func(ctx context.Context, states *saved.States) error {
		found, err = states.Find(ctx, wants)
		return err
	})
	return found, err
}

// retryWithSavedStates is withSavedStates for work that can be repeated after a takeover has interrupted it.
func (r *Replica) retryWithSavedStates(ctx context.Context, use func(context.Context, *saved.States) error) error {
	for {
		err := r.withSavedStates(ctx, func(ctx context.Context, s store.Saved) error { return use(ctx, s.States()) })
		if !errors.Is(err, context.Canceled) || !clock.Sleep(ctx, retryPause) {
			return err
		}
	}
}

func (r *Replica) keepHealing(ctx context.Context) {
	rest := time.Second
	for ctx.Err() == nil {
		v, changed := r.readView()
		if !slices.ContainsFunc(v.points, func(p store.Point) bool { return p.Lacks != "" }) {
			rest = time.Second
			await(ctx, nil, changed)
			continue
		}
		for _, p := range slices.Backward(v.points) {
			if p.Lacks == "" {
				continue
			}
			began := time.Now()
			_, _ = r.heal(ctx, p.Number, saved.Unasked) // a finding shows the state, and the next attempt asks again
			if !clock.Sleep(ctx, min(healShare*time.Since(began), lastHealPause)) {
				return
			}
		}
		clock.Sleep(ctx, rest)
		rest = min(2*rest, lastHealPause)
	}
}

// heal fetches what a state lacks, as far as any device has it. It returns the number of blocks and pieces.
func (r *Replica) heal(ctx context.Context, number uint64, purpose saved.Purpose) (total int, err error) {
	for {
		wants, err := r.wanted(ctx, number, purpose)
		if err != nil {
			return total, err
		}
		if wants.Len() == 0 {
			return total, nil
		}
		fetched, err := r.fetch(ctx, wants)
		total += fetched
		if err != nil {
			return total, err
		}
		if fetched == 0 {
			return total, nil
		}
	}
}

func (r *Replica) wanted(ctx context.Context, number uint64, purpose saved.Purpose) (wants saved.Wants, err error) {
	if purpose == saved.Unasked {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, healLimit)
		defer cancel()
	}
	err = r.retryWithSavedStates(ctx, func(ctx context.Context, states *saved.States) error {
		wants, err = states.Wanted(ctx, number, purpose)
		return err
	})
	return wants, err
}

func (r *Replica) fetch(ctx context.Context, wants saved.Wants) (fetched int, err error) {
	donors := r.donors(ctx)
	var delivery saved.Delivery
	lost := map[string]bool{} // files with a block that no device has
	parts := wants.Parts()
	for i, part := range parts {
		part.Blocks = slices.DeleteFunc(part.Blocks, func(w saved.Want) bool { return lost[string(w.Path)] })
		for _, want := range donors.ask(ctx, part, &delivery).Blocks {
			lost[string(want.Path)] = true
		}
		due := delivery.Len() >= deliveryBlocks || i == len(parts)-1
		if !due || delivery.Len() == 0 {
			continue
		}
		if err := r.retryWithSavedStates(ctx, func(_ context.Context, states *saved.States) error { return states.Supply(delivery) }); err != nil {
			return fetched, err
		}
		fetched += delivery.Len()
		delivery = saved.Delivery{}
	}
	return fetched, ctx.Err()
}

// donors are the other devices that may be asked for data.
type donors struct {
	*Replica
	devices []string
}

func (r *Replica) donors(ctx context.Context) *donors {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	d := &donors{Replica: r}
	v, _ := r.readView()
	copies, _ := devicesOf(ctx, r.Agent, r.Name) // without a quorum there are none
	for _, c := range copies {
		if v.set != nil && c.Device == v.set.Device {
			continue
		}
		if c.Error == "" && r.checkRoute(ctx, c.Device) == nil {
			d.devices = append(d.devices, c.Device)
		}
	}
	return d
}

// ask returns what none of them has. A device that fails is not asked again.
func (d *donors) ask(ctx context.Context, part saved.Wants, into *saved.Delivery) saved.Wants {
	d.devices = slices.DeleteFunc(d.devices, func(device string) bool {
		if part.Len() == 0 {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, healLimit)
		defer cancel()
		answer, err := call[[][]byte](ctx, d.Agent, d.Name, topicBlocks, device, part)
		part = into.Take(part, answer)
		return err != nil
	})
	return part
}
