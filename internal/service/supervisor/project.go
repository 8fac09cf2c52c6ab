package supervisor

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/service/conffile"
)

// project is the Compose project of a service, whose configuration changes with each adoption. It implements
// service.Resource.
type project struct {
	atomic.Pointer[compose.Project]
	name string // of the service

	// Only a supervisor sets these. The command that ends a service needs none.
	agent    *client.Client
	order    func() *api.ServiceOrder
	pinned   func() bool // to this device
	heldLast func() bool
	changed  func() // the configuration may have new parts

	// adopting is held during an adoption, and guards the next three fields.
	adopting sync.Mutex
	examined []compose.HandMade // the containers with which the files were last refused
	unshrunk string             // the checksum of the files in which no removed part was last found
	adopted  time.Time          // when the newest container of the last adoption was made
	// unadopted is the reason why the files do not count for the containers that a person has made, or nil.
	unadopted atomic.Pointer[error]

	early atomic.Pointer[earlyStart] // nil unless the next run is to continue what a person has started

	noting   sync.Mutex // keeps the order in which images have run, up to their record
	rollback rollback

	recording sync.Mutex // is held while ran changes
	ran       atomic.Pointer[ranHere]
	ranFile   string
	unkept    error // why that file is outdated; guarded by recording

	started  lastStartFile
	listener compose.Listener
}

func newProject(loaded *compose.Project, ranFile string) *project {
	p := &project{name: loaded.Spec().Name, ranFile: ranFile}
	p.Store(loaded)
	p.ran.Store(loadRanHere(ranFile))
	loaded.RecallJobs(p.ran.Load().Jobs)
	return p
}

// Start leaves it to a person who has started containers which other ones run.
func (p *project) Start(ctx context.Context) error {
	if early := p.early.Swap(nil); early != nil {
		p.Load().Continue(ctx, early.started...)
		return nil
	}
	err := p.unlessStarted(ctx, nil, p.Load().Start)
	if errors.Is(err, compose.ErrByHand) {
		p.Load().Continue(ctx)
		return nil
	}
	return err
}

func (p *project) Stop(ctx context.Context) error { return p.Load().Stop(ctx) }

func (p *project) Conditions(ctx context.Context) ([]service.Condition, error) {
	all, err := p.Load().Conditions(ctx)
	_ = p.recordJobs() // the inspection repeats it, and warns
	for i, c := range all {
		// A refused restart ends the service, whose database the migration may need.
		if c.Phase == service.Ended && p.Load().RunsOneOff(ctx) && errors.As(p.admitRestart(ctx, c.Part), new(service.OlderImageError)) {
			all[i].Phase = service.Removed
			all[i].Detail += ", and is older than one of `docker compose run`"
		}
		held, err := p.holdLeftBehind(ctx, all[i])
		if err != nil {
			return nil, err
		}
		all[i] = held
		all[i].Restart = func(ctx context.Context) error {
			if err := p.admitRestart(ctx, c.Part); err != nil {
				return err
			}
			return c.Restart(ctx)
		}
	}
	return all, err
}

func (p *project) RefusedStart(ctx context.Context) time.Time { return p.Load().RefusedStart(ctx) }

func (p *project) Inspect(ctx context.Context, files *conffile.Reader) (service.Inspection, error) {
	return p.Load().Inspect(ctx, files)
}

func (p *project) Logs(ctx context.Context, lines int) ([]byte, error) {
	return p.Load().Logs(ctx, lines)
}

// defined returns the cluster's definition, or nil.
func (p *project) defined() *service.Spec {
	if order := p.order(); order != nil {
		return order.Spec
	}
	return nil
}

// redefine changes the cluster's definition. After a conflict, the caller's next look tries again.
func (p *project) redefine(ctx context.Context, change func(*service.Spec) (changed bool)) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	order, err := p.agent.Service(ctx, p.name, "")
	if err != nil {
		return err
	}
	if order.Spec == nil || !change(order.Spec) {
		return nil
	}
	return p.agent.DefineService(ctx, *order.Spec)
}
