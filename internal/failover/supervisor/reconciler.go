package supervisor

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// The pause between two looks during a run, in case a change has no event. It is lookSoon while a part starts or
// ends, and lookLater while the service waits for something else.
const (
	lookEvery = 10 * time.Second
	lookLater = 2 * time.Second
	lookSoon  = 250 * time.Millisecond
)

// errDropped is the error of an action that has given way to a pause.
var errDropped = errors.New("the service is paused")

// surroundings has the I/O of a reconciler. Only act is called beside the reconciler's goroutine.
type surroundings interface {
	// gather adds all other facts to the Busy and the Results. It may fill in the memory of an earlier supervisor.
	gather(context.Context, *reconcile.Facts, *reconcile.Memory)
	store(reconcile.Memory) error
	// follow does what a plan asks beside its actions. It reports whether that has changed a fact.
	follow(context.Context, round) (again bool)
	act(context.Context, reconcile.Action) error
	// announce is called once a round is the latest.
	announce(ctx context.Context, before, now *round)
}

// round is one call of reconcile.Decide.
type round struct {
	reconcile.Plan
	facts      reconcile.Facts
	unstored   error                    // why the memory may not outlast a boot
	failures   map[reconcile.Verb]error // of the last action of each kind
	superseded chan struct{}
}

// atRest reports whether no action is under way.
func (r *round) atRest() bool { return len(r.facts.Busy)+len(r.Actions) == 0 }

// reconciler is the one goroutine that looks at the parts, decides, stores and acts. Events only wake it.
type reconciler struct {
	changed  wakeup.Signal
	requests chan chan *round
	latest   atomic.Pointer[round]
	tasks    []task
}

// task is an action that runs beside the reconciler.
type task struct {
	reconcile.Action
	cancel func()
	result chan reconcile.Result
}

func newReconciler() *reconciler {
	k := &reconciler{changed: wakeup.New(), requests: make(chan chan *round)}
	k.latest.Store(&round{failures: map[reconcile.Verb]error{}, superseded: make(chan struct{})})
	return k
}

// run returns after ctx and all actions have ended.
func (rc *reconciler) run(ctx context.Context, world surroundings) {
	for answer := make(chan *round, 1); ctx.Err() == nil; {
		last := rc.latest.Load()
		next := rc.decide(ctx, world, last)
		rc.latest.Store(next)
		close(last.superseded)
		world.announce(ctx, last, next)
		answer <- next
		answer = make(chan *round, 1)
		select {
		case answer = <-rc.requests:
		case <-rc.changed:
		case <-next.timer():
		case <-ctx.Done():
		}
	}
	for _, t := range rc.tasks {
		<-t.result
	}
}

func (rc *reconciler) decide(ctx context.Context, world surroundings, last *round) *round {
	rc.changed.Take()
	r := &round{failures: maps.Clone(last.failures), superseded: make(chan struct{})}
	rc.collect(r)
	memory := last.Memory
	world.gather(ctx, &r.facts, &memory)
	r.Plan = reconcile.Decide(r.facts, memory)
	r.unstored = world.store(r.Memory) // a full card stops no service
	for _, t := range rc.tasks {
		if slices.ContainsFunc(r.Cancel, func(a reconcile.Action) bool { return reflect.DeepEqual(a, t.Action) }) {
			t.cancel()
		}
	}
	again := world.follow(ctx, *r)
	for _, a := range r.Actions {
		rc.begin(ctx, world, a)
	}
	if again {
		return rc.decide(ctx, world, r)
	}
	return r
}

// collect sorts the tasks into those that are busy and those that have ended.
func (rc *reconciler) collect(r *round) {
	rc.tasks = slices.DeleteFunc(rc.tasks, func(t task) bool {
		select {
		case result := <-t.result:
			r.facts.Results = append(r.facts.Results, result)
			r.failures[t.Verb] = result.Err
			return true
		default:
			r.facts.Busy = append(r.facts.Busy, t.Action)
			return false
		}
	})
}

func (rc *reconciler) begin(ctx context.Context, world surroundings, a reconcile.Action) {
	ctx, cancel := context.WithCancel(ctx)
	t := task{a, cancel, make(chan reconcile.Result, 1)}
	rc.tasks = append(rc.tasks, t)
	go func() {
		defer rc.changed.Wake()
		defer cancel()
		switch err := world.act(ctx, a); {
		case err != nil && ctx.Err() != nil, errors.Is(err, errDropped), errors.Is(err, systemd.ErrOverruled):
			t.result <- reconcile.Result{Action: a, Dropped: true}
		default:
			t.result <- reconcile.Result{Action: a, Err: err}
		}
	}()
}

// timer is nil between two runs, where each inspection asks for a look.
func (r *round) timer() <-chan time.Time {
	pause := lookEvery
	switch {
	case r.PartsChanging && !r.AwaitsPerson:
		pause = lookSoon
	case r.Status.Standing != reconcile.Serving, r.Memory.RolledBack != 0, r.facts.Role == reconcile.Paused:
		pause = lookLater
	}
	switch {
	case r.Next != 0:
		return time.After(min(pause, r.Next-r.facts.Now))
	case r.facts.Role == reconcile.Down:
		return nil
	case pause == lookEvery:
		return tick.Within(pause)
	}
	return time.After(pause)
}

// refresh returns a round that has begun after the call, or the latest one if ctx ends first.
func (rc *reconciler) refresh(ctx context.Context) *round {
	answer := make(chan *round, 1)
	for requests := rc.requests; ; requests = nil {
		select {
		case requests <- answer:
		case r := <-answer:
			return r
		case <-ctx.Done():
			return rc.latest.Load()
		}
	}
}

// await shows new rounds to enough, until that returns true or ctx ends. It may skip some.
func (rc *reconciler) await(ctx context.Context, enough func(*round) bool) {
	for r := rc.refresh(ctx); ctx.Err() == nil && !enough(r); r = rc.latest.Load() {
		select {
		case <-r.superseded:
		case <-ctx.Done():
		}
	}
}
