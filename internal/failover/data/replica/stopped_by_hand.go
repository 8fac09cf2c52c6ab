package replica

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// While a person has stopped the program, its folders may be missing, empty or half copied. The standbys then stay at the
// program's last version. What the folders have at the next start becomes the next version, even if that is nothing.
// Only a folder that has lost its disk or its mount leads to a failover.

// suspension is what a tenure knows of such a stop.
type suspension struct {
	since  time.Time // of the repetition of the last version, or zero
	lasted bool      // until the end of the tenure
	// stale: the last version is from long before the stop. It is not repeated, or the standbys would count as current.
	stale bool
}

var (
	errNoRecentVersion = errors.New("the program was stopped without a recent snapshot; the next one follows its start")
	errStoppedToMove   = errors.New("the program was stopped; the next snapshot follows its start or precedes its move")
)

func (s suspension) held() bool { return !s.since.IsZero() }

// withholds reports whether the folders may be in a person's hands. A stop by the lease loop does not end that.
func (s suspension) withholds(now Activity) bool {
	if now == Stopping {
		return s.held()
	}
	return now != Running
}

// awaitsPerson is false once the tenure is about to end. It may be called by any goroutine.
func (t *tenure) awaitsPerson() bool {
	return !t.Program.Standing().Stopping && t.Program.Activity() == AwaitsPerson
}

// nextVersion is Capture, unless a person has stopped the program. A script changes the folders right after the stop,
// so a version counts only if the program is still there after its files were read.
func (t *tenure) nextVersion(ctx context.Context) (capture.Version, error) {
	var now Activity
	stopped := func() bool {
		now = t.Program.Activity()
		withheld := t.suspension.withholds(now)
		t.touched = t.touched || withheld
		return withheld
	}
	if !stopped() {
		v, err := t.captureAfterStop(ctx, func(ctx context.Context) (capture.Version, error) { return t.source.CaptureUnless(ctx, stopped) })
		if err == nil {
			return v, nil
		}
		if !errors.Is(err, capture.ErrWithheld) && !stopped() {
			return v, t.excuseRemoval(err)
		}
	}
	if !t.suspension.held() && now != AwaitsPerson {
		return capture.Version{}, errStoppedToMove
	}
	if !t.suspension.held() {
		t.hold()
	}
	if t.suspension.stale {
		return capture.Version{}, errNoRecentVersion
	}
	return t.source.Repeat()
}

// excuseRemoval gives a running program time to make a folder that a person has removed. The last version must not be
// repeated meanwhile, because the program may write to its other folders.
func (t *tenure) excuseRemoval(err error) error {
	missing, named := errors.AsType[*fs.PathError](err)
	if !named || !errors.Is(err, store.ErrRemoved) {
		return err
	}
	t.endSuspension()
	return fmt.Errorf("the program has started without a folder; make it anew, or put it back: %s", format.Printable(missing.Path))
}

// noteLastStop asks for a person's stop that no capture has met yet, at the end of the tenure.
func (t *tenure) noteLastStop() {
	now := t.Program.Activity()
	t.touched = t.touched || now == AwaitsPerson || now == StoppedToMove
	if now == AwaitsPerson && !t.suspension.held() {
		t.hold()
	}
	t.suspension.lasted = t.suspension.held() && t.failed() == nil
}

// hold begins a suspension. It takes no last version, because nothing tells the last writes of the program from the
// first ones of the person.
func (t *tenure) hold() {
	t.suspension.since = time.Now()
	t.locked(func() {
		t.suspension.stale = t.newest.Number == 0 || time.Since(t.captured) > t.MaxLoss()
		t.repeats = true
	})
}

// presentFolders returns a Source with one version, of the folders as they are, for an export during a suspension. The
// version of the standbys cannot serve, because the program has overwritten some of its blocks as it stopped.
func (t *tenure) presentFolders(ctx context.Context) (*capture.Source, error) {
	source, err := capture.New(t.folders, tree.KeyOf(t.offer.ID), t.Program, pauseAfter)
	if err != nil {
		return nil, err
	}
	if _, err := source.Last(ctx); err != nil {
		source.Close()
		return nil, err
	}
	return source, nil
}

// captureAfterStop makes a version of the folders that a person may have changed or put in place. A script can stop the
// program, do that and start it again between two versions.
func (t *tenure) captureAfterStop(ctx context.Context, next func(context.Context) (capture.Version, error)) (capture.Version, error) {
	var asked bool
	t.locked(func() { asked = t.emptyStart })
	if t.folders.InPlace() != nil {
		if err := t.rebind(ctx, asked && !t.suspension.lasted); err != nil {
			return capture.Version{}, err
		}
		t.touched = true
	}
	if t.touched {
		t.settleStandbys()
	}
	v, err := next(ctx)
	t.endSuspension()
	if err != nil {
		return v, err
	}
	t.touched = false
	if asked {
		t.locked(func() { t.emptyStart = false })
	}
	return v, nil
}

func (t *tenure) endSuspension() {
	t.suspension = suspension{}
	t.locked(func() { t.repeats = false })
}

// allowEmptyStart lets the start that ends the present suspension count on an empty new disk. It does nothing while
// the program runs, or it would cover an accident long after.
func (t *tenure) allowEmptyStart() {
	if t.awaitsPerson() {
		t.locked(func() { t.emptyStart = true })
	}
}

func (t *tenure) rebind(ctx context.Context, mayBeEmpty bool) error {
	started := t.Program.Started()
	return t.withStoreMetadata(ctx, func(ctx context.Context, s *store.Store) error {
		// Also after an error, the folders may have been opened anew.
		defer t.source.Rewatch()
		return s.Rebind(ctx, store.Restart{At: started, MayBeEmpty: mayBeEmpty})
	})
}

// settleStandbys has each standby make a restore point of its version, before it gets the next one.
func (t *tenure) settleStandbys() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.feeds {
		f.settle = true
	}
}

// LacksFolders reports whether only a missing folder or disk keeps this device from the data with that ID.
func (r *Replica) LacksFolders() (id string, lacks bool) {
	v, _ := r.readView()
	if v.set == nil || v.set.Recovered || !slices.Contains(v.set.Current, v.set.Device) {
		return "", false
	}
	return v.set.ID, r.missingFolder(v.broken) != "" || (v.broken == nil && v.sealed && !v.copy.Whole)
}

// BeganOnChoice reports whether the present run has begun on a state that no run has left, such as an imported one.
func (r *Replica) BeganOnChoice() bool {
	v, _ := r.readView()
	return v.tenure != nil && v.tenure.offer.Base.Token == 0
}

// Settled reports whether the program has used the folders after an instant, and no copy from before it can take over.
func (r *Replica) Settled(instant time.Time) bool {
	v, _ := r.readView()
	return v.tenure != nil && v.tenure.settled(instant)
}

func (t *tenure) settled(instant time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	instant = slices.MaxFunc([]time.Time{instant, t.began, t.repeated}, time.Time.Compare)
	if t.failure != nil || !t.seen.After(instant) {
		return false
	}
	now := time.Now()
	return t.set.Pinned || !slices.ContainsFunc(t.set.Current, func(device string) bool {
		lag, _ := t.tracker.Lag(device, now) // without a version it is endless
		return device != t.set.Device && lag >= now.Sub(instant)
	})
}
