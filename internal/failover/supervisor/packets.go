package supervisor

import (
	"sync"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/raft"
)

// packets keeps the packet gate of a slice open for as long as the service has a lease, or a unit is spared.
// The end of a run does not shut it, so the kernel still delivers what a program wrote at an orderly stop.
type packets struct {
	gate *silence.Gate // nil where the kernel has none

	mu             sync.Mutex
	leased, spared raft.Time
}

func (p *packets) lease(until raft.Time) error { return p.set(&p.leased, until) }

func (p *packets) spare(until raft.Time) error { return p.set(&p.spared, until) }

func (p *packets) set(reason *raft.Time, until raft.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if *reason == until {
		return nil
	}
	*reason = until
	return p.gate.PassUntil(max(p.leased, p.spared))
}

func (w *workload) gateWarnings() []api.ServiceWarning {
	if w.ungated == nil {
		return nil
	}
	return []api.ServiceWarning{{
		Code:  api.WarningNoPacketGate,
		Cause: api.WarningNoPacketGate,
		Text:  "it has no packet gate, so its old TCP data may arrive after a failover: " + w.ungated.Error(),
		Next:  "sudo edgeraft doctor",
	}}
}
