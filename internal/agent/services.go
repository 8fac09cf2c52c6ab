package agent

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/catalog"
	"github.com/edgeraft/edgeraft/raft"
)

// levelTimeout is the time in which the levels of all living members arrive after a join or an election.
const levelTimeout = 5 * time.Second

// services has the agent's part of supervised services.
type services struct {
	catalog   catalog.Catalog
	programs  catalog.Programs
	relay     catalog.Relay
	assessor  service.Assessor
	shutdowns catalog.Shutdowns
}

func newServices(a *agent) *services {
	s := &services{
		catalog:  catalog.Catalog{Locks: a.locks, Require: a.requireLevel, Use: a.useLevel},
		programs: catalog.Programs{Changed: func() { a.health.changed.wake() }},
		relay:    catalog.Relay{Self: a.opened.Identity.ID, Send: a.relayTo},
	}
	s.shutdowns.Catalog = &s.catalog
	s.shutdowns.Status = func(ctx context.Context) (api.Status, error) {
		f, err := a.facts(ctx)
		return f.Status, err
	}
	return s
}

func (s *services) forSocket() *app.Services {
	return &app.Services{Catalog: &s.catalog, Programs: &s.programs, Relay: &s.relay, Shutdowns: &s.shutdowns}
}

// reports returns the state of this device's programs.
func (s *services) reports() map[string]api.ProgramReport {
	reports := s.programs.Reports()
	catalog.AddUnits(reports, s.catalog.Specs())
	return reports
}

// fill adds the services to facts that have their locks and traits.
func (s *services) fill(f *health.Facts) {
	for i := range f.Status.Members {
		m := &f.Status.Members[i]
		m.Drained = s.catalog.Drained(raft.NodeID(m.ID))
	}
	f.Level = s.catalog.Locks.State().Level()
	if s.catalog.ShutsDown() { // a service that has stopped at once waits for the slowest one
		s.assessor.Excuse()
	}
	f.Services = s.assessor.Assess(f.Now, s.catalog.Specs(), f.Status.Locks, s.catalog.WithData(f.ServiceDevices()))
	for _, status := range f.Services {
		f.Status.Services = append(f.Status.Services, status.Service)
	}
}

func (a *agent) relayTo(ctx context.Context, to raft.NodeID, call []byte) ([]byte, error) {
	return a.callMember(ctx, to, topicProgram, call)
}

func (a *agent) callMember(ctx context.Context, to raft.NodeID, topic string, call []byte) ([]byte, error) {
	d := a.current()
	if d == nil {
		return nil, a.errNotUp("call another device")
	}
	return d.calls.Call(ctx, to, topic, call)
}

// requireLevel returns an error unless every member can apply commands of this level. Once the cluster
// has used a level, it admits no device below it, so members that are off need not be asked again.
func (a *agent) requireLevel(ctx context.Context, level int) error {
	if err := a.Barrier(ctx); err != nil || a.locks.State().Level() >= level {
		return err
	}
	timeout := time.After(levelTimeout)
	for {
		f, err := a.facts(ctx)
		if err != nil {
			return err
		}
		if len(f.Status.Members) == 0 { // its cluster may appear before the caller proposes
			return a.errNoMembers()
		}
		older, unknown := f.Below(level)
		if len(older)+len(unknown) == 0 {
			return nil
		}
		select {
		case <-time.After(judgeOften):
			continue
		case <-timeout:
		case <-ctx.Done():
		}
		if len(older) > 0 {
			return fmt.Errorf("%w: upgrade edgeraft on %s", app.ErrUpgradeNeeded, strings.Join(older, ", "))
		}
		return fmt.Errorf("%w: no word from %s; start it, or type: edgeraft members remove NAME", app.ErrUpgradeNeeded, strings.Join(unknown, ", "))
	}
}

// useLevel raises the level of the cluster, so that commands of this level may follow.
func (a *agent) useLevel(ctx context.Context, level int) error {
	if a.locks.State().Level() >= level {
		return nil
	}
	if err := a.requireLevel(ctx, level); err != nil || a.locks.State().Level() >= level {
		return err
	}
	return a.locks.Raise(ctx, level)
}
