package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/stream"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
)

// diskLock is a mutex whose waiters count as blocked under testing/synctest.
type diskLock chan struct{}

func (l diskLock) Lock()   { l <- struct{}{} }
func (l diskLock) Unlock() { <-l }

// lockPreempting takes disk before all callers of lockPreemptible, and interrupts the one that has it.
func (r *Replica) lockPreempting() {
	r.mu.Lock()
	r.preempting++
	r.interrupt()
	r.mu.Unlock()
	r.disk.Lock()
	r.mu.Lock()
	r.preempting--
	r.mu.Unlock()
}

// lockPreemptible takes disk for work that cancel interrupts.
func (r *Replica) lockPreemptible(cancel context.CancelFunc) {
	r.disk.Lock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.interrupt = cancel
	if r.preempting > 0 {
		cancel()
	}
}

// withStorePreempting runs use before all work of the standby. use must return only errors of the store.
func (r *Replica) withStorePreempting(ctx context.Context, use func(*store.Store) error) error {
	r.lockPreempting()
	defer r.disk.Unlock()
	return r.useStore(ctx, use)
}

// withStorePreemptible is withStorePreempting for the work of the standby.
func (r *Replica) withStorePreemptible(ctx context.Context, use func(context.Context, *store.Store) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.lockPreemptible(cancel)
	defer r.disk.Unlock()
	return r.useStore(ctx, func(s *store.Store) error { return use(ctx, s) })
}

// withStoreMetadata is withStorePreemptible for work that writes no file of the folders. So it may be done
// while the program runs, and its errors leave the store open.
func (r *Replica) withStoreMetadata(ctx context.Context, use func(context.Context, *store.Store) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.lockPreemptible(cancel)
	defer r.disk.Unlock()
	if v, _ := r.readView(); r.store == nil || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), v.broken, errOpening)
	}
	defer r.publish()
	return use(ctx, r.store)
}

// withSavedStates is withStoreMetadata for the saved states. It also works while the store cannot be opened.
func (r *Replica) withSavedStates(ctx context.Context, use func(context.Context, store.Saved) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.lockPreemptible(cancel)
	defer r.disk.Unlock()
	if r.store != nil {
		defer r.publish()
		return use(ctx, r.store)
	}
	if r.saved == nil {
		if r.saved, err = store.OpenSaved(r.Config.Config); err != nil {
			return err
		}
	}
	defer r.update(func(v *view) {
		if notes := r.saved.Notes(); notes.DamagedAt.After(v.notes.DamagedAt) || notes.ShortenedAt.After(v.notes.ShortenedAt) {
			v.notes = notes
		}
	})
	return use(ctx, r.saved)
}

func (r *Replica) closeSaved() {
	if r.saved != nil {
		r.endReading()
		r.saved.Close()
		r.saved = nil
	}
}

// useStore recovers the store after an error, so that this device can still take over. The caller holds disk.
func (r *Replica) useStore(ctx context.Context, use func(*store.Store) error) error {
	if v, _ := r.readView(); v.tenure != nil {
		return errHolding
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.store != nil {
		if err := r.store.Folders().InPlace(); err != nil { // a person may have put a backup there
			r.closeStore(err)
		}
	}
	if err := r.openStore(ctx); err != nil {
		return err
	}
	err := use(r.store)
	if err != nil && !errors.Is(err, context.Canceled) {
		r.closeStore(err)
		_ = r.openStore(ctx) // the view has its error
	}
	r.publish()
	return err
}

func (r *Replica) openStore(ctx context.Context) (err error) {
	if r.store != nil || r.worn != nil {
		return r.worn
	}
	r.closeSaved()
	if r.store, err = store.Open(ctx, r.Config.Config); err != nil {
		r.closeStore(err)
		return err
	}
	r.receiver = &stream.Receiver{Store: r.store, Accept: r.accept, Unpaced: r.overBroker, Wear: &r.wear}
	return nil
}

func (r *Replica) closeStore(cause error) {
	if r.store != nil {
		r.endReading()
		r.importing.end()
		r.store.Close()
		r.store = nil
	}
	if errors.Is(cause, syscall.EIO) {
		r.worn = fmt.Errorf("%w; check the disk, and reboot", cause)
	}
	r.update(func(v *view) {
		v.broken = cmp.Or(r.worn, cause)
		v.copy.Whole = false
		v.scanned = false
	})
}

// publish updates the view. The caller holds disk.
func (r *Replica) publish() {
	if r.store == nil {
		return
	}
	own := r.store.Copy()
	if safe := r.receiver.Safe(own.ID); own.Safe.Before(safe) {
		own.Safe = safe
	}
	filled := own.Whole || r.store.Filled()
	points := r.store.States().List()
	obstacle := r.store.Obstacle()
	full := r.store.Space() == store.Full
	r.endIdleTransfers()
	r.update(func(v *view) {
		v.broken = nil
		v.copy = own
		v.filled = filled
		v.sealed = r.store.Sealed()
		v.extent = r.store.Extent()
		v.notes = r.store.Notes()
		v.points = points
		v.intents = r.store.Intents()
		v.obstacle = obstacle
		v.full = full
		v.storage = r.store.Storage()
		v.scanned = v.set != nil && r.store.Scanned(v.set.ID)
		v.scrubbing = r.store.Scrubbing() || r.store.Packing()
		v.unconverted = r.store.Unconverted()
		v.trashed = r.store.States().Trash().Taken(trash.AnyDisk).Bytes
		v.wear = r.wear
		if r.wear.Busiest != "" {
			v.busiest = r.store.Folders().Abs(r.wear.Busiest)
		}
	})
}
