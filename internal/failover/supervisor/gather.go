package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/replication"
)

// device is the real surroundings of a reconciler. Only the reconciler's goroutine uses its own fields.
type device struct {
	*supervisor
	file     memory.File
	recalled bool // the memory has what the last supervisor has left
	boot     string
	added    string

	run      *run               // of this round, or nil
	census   func() tree.Census // of the files that the last run has left, or nil
	made     []compose.HandMade // in this round
	admitted bool               // the data was checked under the containers that a person has started early
	refusal  error              // of that check
}

func newDevice(s *supervisor) (*device, error) {
	d := &device{supervisor: s, file: memory.File{Name: s.name}, boot: replication.BootID()}
	var err error
	if d.added, err = d.file.LastRequest(); err != nil {
		return nil, fmt.Errorf("read the request of `service add`: %w", err)
	}
	return d, nil
}

func (d *device) gather(ctx context.Context, f *reconcile.Facts, m *reconcile.Memory) {
	last := d.run
	d.run = d.current.Load()
	begins := d.run != nil && d.run != last
	if begins || d.ending.Load() {
		f.DataEdited = d.edited(ctx)
	}
	if begins && d.onChosenData != nil {
		f.DataChosen = d.onChosenData()
	}
	f.ServiceHealthy = d.reporter.State() == api.ServiceRunning
	f.RollbackReplicated = d.data == nil || d.data.Settled(time.Now().Add(m.RolledBack-uptime()))
	for _, u := range d.units {
		f.Commands = append(f.Commands, u.Commands(ctx)...)
	}
	if d.project != nil {
		f.Commands = append(f.Commands, d.project.listener.Commands()...)
		f.PartlyApplied = m.Unfinished && d.project.Load().Mixed()
	}
	f.Boot = d.boot
	f.AddRequest = d.added
	if !d.recalled {
		d.recall(ctx, *f, m)
	}
	d.findHandMade(ctx, m)
	d.look(ctx, f, *m, d.run)
	f.Barred = cmp.Or(d.facts().outOfTurn(), d.slice.CheckFreeze(), d.refusal)
}

func uptime() time.Duration { return time.Duration(held.Now()) * time.Millisecond }

// look adds the facts that any goroutine may find. r is nil between two runs.
func (s *supervisor) look(ctx context.Context, f *reconcile.Facts, m reconcile.Memory, r *run) {
	f.Parts, f.ComposeRuns = s.parts(ctx, m)
	f.HasProcess = !s.slice.Empty()
	f.PackagesChanging = len(s.units) > 0 && dpkg.Changing()
	f.Successor = s.successor.Load()
	f.Now = uptime()

	known := s.facts()
	spec := cmp.Or(known.spec(), &known.accepted)
	f.OnStopWait = spec.OnStop == api.OnStopWait
	f.HasData = len(known.accepted.Data) > 0
	f.HasCheck = known.accepted.Check != ""
	f.AcceptNames = spec.Meant
	if known.order != nil && known.order.Spec != nil {
		f.Cluster = &reconcile.Cluster{StartRequests: spec.Restarts, Halted: spec.Stopped, Record: reconcile.Record{Floors: spec.Images, Unfinished: spec.Unfinished}}
		f.Cluster.Returns = failover.Returns(*spec, known.order.Device)
	}
	f.Role = reconcile.Down
	if r == nil {
		return
	}
	f.Token = r.token
	f.Role = r.role()
	if f.Cluster != nil && spec.Restarts != s.competesAs.Load().Restarts { // the runner is about to end this run
		f.Role = reconcile.Leaving
	}
}

// parts has each unit follow the ones before it. The containers are made after the last one.
func (w *workload) parts(ctx context.Context, m reconcile.Memory) (parts []reconcile.Part, composeRuns []reconcile.ComposeRun) {
	var earlier []reconcile.Need
	tiesMatter := len(w.units) > 1 && w.current.Load() != nil
	for _, u := range w.units {
		look := u.Look
		if m.Notes[u.Name].StopExplained {
			look = u.Glance
		}
		part := look(ctx)
		if tiesMatter && !part.State.Active() {
			part.PullsIn, part.RestartsAlong = u.Ties(ctx)
		}
		part.Needs = slices.Clone(earlier)
		parts = append(parts, part)
		earlier = append(earlier, reconcile.Need{Name: u.Name, Optional: true})
	}
	if w.project == nil {
		return parts, nil
	}
	containers, composeRuns := w.project.Load().Look(ctx, m.Notes)
	return append(parts, containers...), composeRuns
}

// recall is repeated until systemd and dockerd answer, if there are only the files of an earlier release.
func (d *device) recall(ctx context.Context, f reconcile.Facts, m *reconcile.Memory) {
	var err error
	if *m, err = d.file.Load(); err == nil {
		d.recalled = true
		return
	}
	if !errors.Is(err, fs.ErrNotExist) {
		logf("all parts count as wanted, because the record of them cannot be read: %v", err)
	}
	var turn, order uint64
	switch hold := d.last.hold.Load(); {
	case hold != nil:
		turn = hold.Lock.Token
		order = hold.Spec.Restarts
	case d.added == "" && ranWellLast(d.name): // early releases keep no record of the last holder
		turn = 1
	}
	f.Parts, f.ComposeRuns = d.parts(ctx, reconcile.Memory{})
	*m = d.file.Inherit(f, turn, order)
	d.recalled = !unanswered(f.Parts)
}

func unanswered(parts []reconcile.Part) bool {
	return slices.ContainsFunc(parts, func(p reconcile.Part) bool { return p.State == reconcile.Unknown })
}

func (d *device) store(m reconcile.Memory) error {
	if !d.recalled {
		return nil
	}
	return d.file.Store(m)
}

// edited ends the census.
func (d *device) edited(ctx context.Context) bool {
	// For units it only matters after a stop, and a look at all files would delay each return.
	matters := d.project != nil || len(d.reconciler.latest.Load().Memory.Held()) > 0
	defer d.dropCensus()
	if d.census == nil || !matters {
		return false
	}
	at, _ := d.census().Altered(ctx) // only the end of the supervisor interrupts it
	return !at.IsZero()
}

// takeCensus counts the files in the background. The first call of d.census ends that.
func (d *device) takeCensus(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	counted := make(chan tree.Census, 1)
	go func() { counted <- tree.TakeCensus(ctx, failover.DataLayout(d.accepted.Spec)) }()
	d.census = sync.OnceValue(func() tree.Census {
		stop()
		return <-counted
	})
}

func (d *device) dropCensus() {
	if d.census != nil {
		d.census()
		d.census = nil
	}
}
