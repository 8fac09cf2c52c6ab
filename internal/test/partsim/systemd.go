package partsim

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// startJobs returns the jobs of one transaction. With a closed gate, the drop-in skips a unit, which counts as a success.
func (h *host) startJobs(names []string, by actor) []op {
	return []op{always(func() {
		for _, name := range h.setup.withNeeds(names...) {
			if s := h.slot(name); h.gate && !s.runs() {
				h.run(s, by)
			}
		}
	})}
}

func (h *host) stopJobs(names []string, by actor) []op {
	return []op{always(func() {
		for _, name := range h.setup.withBound(names...) {
			s := h.slot(name)
			dragged := s.runs() && !slices.Contains(names, name)
			if h.stop(s); dragged && by == edgeraft {
				s.state = reconcile.Interrupted
			}
		}
	})}
}

// restarted adds the bound units that are active.
func (h *host) restarted(names []string) []string {
	active := slices.DeleteFunc(h.setup.withBound(names...), func(name string) bool { return !h.slot(name).runs() })
	return slices.Concat(names, active)
}

func (h *host) restartJobs(names []string, by actor) []op {
	all := h.restarted(names)
	return []op{func() error {
		for _, name := range all {
			h.stop(h.slot(name))
		}
		return h.startJobs(all, by)[0]()
	}}
}

func (h *host) systemctlStart(names []string) []op   { return h.startJobs(names, person) }
func (h *host) systemctlStop(names []string) []op    { return h.stopJobs(names, person) }
func (h *host) systemctlRestart(names []string) []op { return h.restartJobs(names, person) }
