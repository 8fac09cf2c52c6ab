package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/raft"
)

// Program is an agent inside of another program, with a state machine of that program. The public
// package agent is its interface.
type Program struct {
	cfg   config.Config
	log   io.Writer
	app   *programApp
	key   seal.Key          // the first invitation; zero: none is known
	alone bool              // a blank device founds a cluster by itself
	ended chan struct{}     // closed when Run returns
	facts chan health.Facts // capacity 1: for watchProgram

	mu      sync.Mutex
	agent   *running        // the newest; nil before the first
	another chan struct{}   // closed when agent is replaced
	runCtx  context.Context // of Run; nil before it
}

// running is an agent that runs. After a recovery another one replaces it.
type running struct {
	*agent
	ctx    context.Context // ends with the agent
	joined atomic.Bool     // this device was in a cluster
}

// NewProgram returns an agent with the state machine app, which must be in its first state.
// Key is the first invitation, or "". Alone says that a blank device founds a cluster by itself.
func NewProgram(cfg config.Config, app App, key string, alone bool, log io.Writer) (*Program, error) {
	p := &Program{
		cfg: cfg, log: log, app: newProgramApp(app), alone: alone,
		ended: make(chan struct{}), another: make(chan struct{}), facts: make(chan health.Facts, 1),
	}
	p.app.outcomeFile = outcomeFile(filepath.Join(cfg.DataDir, outcomeName))
	if v := p.app.newest; v < 1 || v > maxVersion {
		return nil, fmt.Errorf("App.Version is %d; use 1 to %d", v, maxVersion)
	}
	var err error
	if p.app.first, err = appstate.First(app); err != nil {
		return nil, err
	}
	if p.app.replay.hasSums = appstate.Fields(app) != nil; p.app.replay.hasSums {
		appstate.SumOfBinary() // The loop must not wait for the card to deliver the whole file.
	}
	if key == "" {
		return p, nil
	}
	if p.key, err = seal.ParseKey(key); err != nil {
		return nil, fmt.Errorf("read the key: %w", err)
	}
	return p, nil
}

// Run runs the agent until ctx ends. It can be called once.
func (p *Program) Run(ctx context.Context) error {
	defer close(p.ended)
	p.mu.Lock()
	p.runCtx = ctx
	p.mu.Unlock()
	if err := p.storeFirstKey(); err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	o := options{config: p.cfg, platform: thisPlatform(), stderr: p.log, program: p}
	return p.runAndExplain(func() error { return runAgents(ctx, o) })
}

// begin makes an agent the newest one, and founds a cluster if the program wants that. Then it watches the
// program until ctx ends. Without a program, it only lets the calls in AwaitStart go on.
func (p *Program) begin(ctx context.Context, a *agent) error {
	if p == nil {
		close(a.foundedAlone)
		return nil
	}
	p.mu.Lock()
	p.agent = &running{agent: a, ctx: ctx}
	close(p.another)
	p.another = make(chan struct{})
	p.mu.Unlock()
	// A device that was in a cluster before joins that again.
	if p.alone && !a.founded && len(a.opened.Identity.Replaces) == 0 {
		if _, err := a.InitAnyway(ctx); err != nil && ctx.Err() == nil {
			return fmt.Errorf("create a cluster of one device: %w", err)
		}
	}
	close(a.foundedAlone)
	a.watchProgram(ctx)
	return nil
}

// AwaitSocket waits until the socket of the agent takes calls.
func (p *Program) AwaitSocket(ctx context.Context) error {
	return p.withAgent(ctx, func(*running) error { return nil })
}

// withAgent waits for the agent, and calls f with it. If that agent stops and another one follows, it
// calls f again.
func (p *Program) withAgent(ctx context.Context, f func(*running) error) error {
	for {
		p.mu.Lock()
		r, another := p.agent, p.another
		p.mu.Unlock()
		if r != nil && r.ctx.Err() == nil {
			err := f(r)
			if !errors.Is(err, raft.ErrStopped) {
				return err
			}
		}
		select {
		case <-another:
		case <-p.ended:
			return raft.ErrStopped
		case <-ctx.Done():
			return fmt.Errorf("this device has not started: %w", raft.ErrNoLeader)
		}
	}
}

// withDevice is withAgent for an agent that has a cluster key.
func (p *Program) withDevice(ctx context.Context, f func(*running, *device) error) error {
	return p.withAgent(ctx, func(r *running) error {
		select {
		case <-r.device.running:
			return f(r, r.current())
		case <-r.ctx.Done():
			return raft.ErrStopped
		case <-ctx.Done():
			return r.errNotUp("wait for this device")
		}
	})
}

// withCluster is withDevice for a device that is, or was, in a cluster.
func (p *Program) withCluster(ctx context.Context, f func(*running, *device) error) error {
	return p.withDevice(ctx, func(r *running, d *device) error {
		if !r.joined.Load() {
			if err := d.server.Barrier(ctx); err != nil {
				return err
			}
			r.joined.Store(true)
		}
		return f(r, d)
	})
}

// Propose commits a command of the program. key is the idempotency key, or "". logged may be nil, and
// is explained at server.ProposeLogged.
func (p *Program) Propose(ctx context.Context, key string, command []byte, logged func(raft.Index)) (result envelope.Result, err error) {
	data, err := envelope.Command(key, 0, encodeProgramCommand(command))
	if err != nil {
		return result, err
	}
	err = p.withCluster(ctx, func(r *running, d *device) error {
		if err := r.PrepareProgram(ctx); err != nil {
			return err
		}
		var err error
		result, err = r.socket.AdmitOwnKey(ctx, key, func() (envelope.Result, error) {
			applied, err := d.server.ProposeLogged(ctx, data, logged)
			if err != nil {
				return envelope.Result{}, err
			}
			return envelope.ParseResult(applied.Result)
		})
		return err
	})
	return result, p.afterStop(err)
}

// afterStop holds an error back while the program stops. A caller that exits at an error would otherwise leave the last
// commands without their outcome.
func (p *Program) afterStop(err error) error {
	if err == nil {
		return nil
	}
	p.mu.Lock()
	ctx := p.runCtx
	p.mu.Unlock()
	if ctx != nil && ctx.Err() != nil {
		<-p.ended
	}
	return err
}

// Read calls f when the state of this device contains all commands that were acknowledged before the
// call. The state does not change while f runs.
func (p *Program) Read(ctx context.Context, f func()) error {
	return p.read(ctx, f, func(_ *running, d *device) error { return d.server.Barrier(ctx) })
}

// ReadStale calls f when the state contains all commands that this device knows to be committed.
func (p *Program) ReadStale(ctx context.Context, f func()) error {
	return p.read(ctx, f, func(r *running, _ *device) error { return r.AwaitReplay(ctx) })
}

func (p *Program) read(ctx context.Context, f func(), await func(*running, *device) error) error {
	err := p.withDevice(ctx, func(r *running, d *device) error {
		if err := await(r, d); err != nil {
			return err
		}
		p.app.mu.RLock()
		defer p.app.mu.RUnlock()
		if r.ctx.Err() != nil || p.app.failed != nil {
			return raft.ErrStopped // reset may have removed all commands from the state
		}
		f()
		return nil
	})
	return p.afterStop(err)
}

// Snapshot replaces the log by a snapshot of the state now.
func (p *Program) Snapshot(ctx context.Context) error {
	return p.withDevice(ctx, func(_ *running, d *device) error { return d.server.Snapshot(ctx) })
}

// OpenPage opens the web page on all devices. Port 0 closes it.
func (p *Program) OpenPage(ctx context.Context, port int) (page api.Page, err error) {
	err = p.withCluster(ctx, func(r *running, _ *device) error {
		page, err = r.ChangePage(ctx, api.PageChange{Close: port == 0, Port: port})
		return err
	})
	return page, err
}

// Status returns the status of the agent, also while that has no key.
func (p *Program) Status(ctx context.Context) (status api.Status, err error) {
	err = p.withAgent(ctx, func(r *running) error {
		status, err = r.Status(ctx)
		return err
	})
	return status, err
}

// storeFirstKey stores the first invitation. A device that already has an invitation keeps it, because
// the cluster may have replaced the first one.
func (p *Program) storeFirstKey() error {
	if p.key.IsZero() && !p.alone {
		return nil
	}
	if p.key.IsZero() {
		_, err := initialKey(p.cfg)
		return err
	}
	if err := storeKey(p.cfg, p.key); !errors.Is(err, seal.ErrKeyExists) {
		return err
	}
	return nil
}
