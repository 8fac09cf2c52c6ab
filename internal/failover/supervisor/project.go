package supervisor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// project is the Compose project of a service, whose configuration changes with each adoption. It implements
// failover.Resource.
type project struct {
	atomic.Pointer[compose.Project]
	name string // of the service

	// Only a supervisor sets these. The command that ends a service needs none.
	agent      *client.Client
	order      func() *api.ServiceOrder
	pinned     func() bool // to this device
	heldLast   func() bool
	reconciler *reconciler

	// adopting is held during an adoption, and guards the next three fields.
	adopting sync.Mutex
	examined []compose.HandMade // the containers with which the files were last refused
	unshrunk string             // the checksum of the files in which no removed part was last found
	adopted  []compose.HandMade // those of the last adoption
	// unadopted is the reason why the files do not count for the containers that a person has made, or nil.
	unadopted atomic.Pointer[error]

	listener compose.Listener
}

func newProject(loaded *compose.Project) *project {
	p := &project{name: loaded.Spec().Name}
	p.Store(loaded)
	return p
}

func (p *project) Stop(ctx context.Context) error { return p.Load().Stop(ctx) }

// Watch also hears the commands for which dockerd has no event.
func (p *project) Watch(ctx context.Context, changed func()) {
	var listening sync.WaitGroup
	defer listening.Wait()
	listening.Go(func() { p.listener.Run(ctx, p.Load, changed) })
	p.Load().Watch(ctx, changed)
}

func (p *project) Inspect(ctx context.Context, files *conffile.Reader) (failover.Inspection, error) {
	return p.Load().Inspect(ctx, files, p.reconciler.latest.Load().KeptImages)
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
func redefine(ctx context.Context, agent *client.Client, name string, change func(*service.Spec) (changed bool)) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	order, err := agent.Service(ctx, name, "")
	if err != nil {
		return err
	}
	if order.Spec == nil || !change(order.Spec) {
		return nil
	}
	return agent.DefineService(ctx, *order.Spec)
}

// withCure adds what a person can do to a failover.OlderImageError.
func (p *project) withCure(err error) error {
	var older failover.OlderImageError
	if !errors.As(err, &older) {
		return err
	}
	if older.Image.Tag == older.Used.Tag && p.followsHolder() {
		return fmt.Errorf("%w; it pulls the holder's by itself once that runs well", older)
	}
	otherwise := "If older ones may run, add: --accept " + format.Word(older.Image.Name)
	if order := p.order(); order != nil && order.Holder == "" {
		otherwise = "If it has got restored data from before that, type there instead: sudo edgeraft service start " + p.name + " --older-images"
	}
	return fmt.Errorf("%w; name and pull the newer one, or use --fetch, and type: sudo edgeraft service add %s. %s", older, p.name, otherwise)
}
