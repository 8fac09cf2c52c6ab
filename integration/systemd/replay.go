package systemd

import (
	"fmt"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

// NamedHistory is a history in which each step settles, and which ends with the network up.
type NamedHistory struct {
	Name string // of its service
	partsim.History
}

// replay is the state of one call of Replay.
type replay struct {
	*Site
	cut     bool       // the network is down
	pruning sync.Mutex // dockerd refuses a second prune
	// A device adds or removes one service at a time. The wait for that must not count against a command's time.
	changing [3]sync.Mutex
}

// siteFaults has the steps that strike all services of a site.
var siteFaults = map[string]func(r *replay, struck []*player){
	"outage":    func(r *replay, _ []*player) { r.setCut(true) },
	"reconnect": func(r *replay, _ []*player) { r.setCut(false) },
	"power cut": func(r *replay, _ []*player) { r.powerCycle(r.Machines, func() {}) },
	"restart dockerd": func(r *replay, struck []*player) {
		r.On(homes(struck), "systemctl reset-failed docker; systemctl restart docker")
	},
	"failover": func(r *replay, struck []*player) {
		r.powerCycle(homes(struck), func() { together(struck, (*player).awaitFailover) })
	},
}

// Replay plays each history as a service of its own, and compares it with the simulator after each step. Up to width
// histories run at once, if the same faults of the site lie ahead of them. report gets the first difference of each, or nil.
func (s *Site) Replay(histories []NamedHistory, width int, report func(NamedHistory, error)) {
	r := &replay{Site: s}
	defer s.serveImages()()
	var reporting sync.Mutex
	var waiting, playing []*player
	for i, h := range histories {
		waiting = append(waiting, newPlayer(r, h, i%len(s.Machines)))
	}
	// Histories with the same faults become neighbours, and those without any fill the gaps.
	slices.SortStableFunc(waiting, func(a, b *player) int { return slices.Compare(b.faultsAhead(), a.faultsAhead()) })
	for len(waiting)+len(playing) > 0 {
		if !r.cut {
			playing, waiting = admit(playing, waiting, width)
		}
		together(playing, func(p *player) {
			if p.advance(); p.removed {
				reporting.Lock()
				defer reporting.Unlock()
				report(p.NamedHistory, p.err)
			}
		})
		playing = slices.DeleteFunc(playing, func(p *player) bool { return p.removed })
		if struck := slices.DeleteFunc(slices.Clone(playing), (*player).over); len(struck) > 0 {
			together(struck, (*player).beginStep)
			siteFaults[struck[0].step().Verb](r, struck)
		} else {
			r.setCut(false)
		}
	}
}

// admit lets those histories begin that would meet no fault but their own.
func admit(playing, waiting []*player, width int) (nowPlaying, stillWaiting []*player) {
	for _, p := range waiting {
		if len(playing) < width && !slices.ContainsFunc(playing, p.conflicts) {
			playing = append(playing, p)
		} else {
			stillWaiting = append(stillWaiting, p)
		}
	}
	return playing, stillWaiting
}

func (p *player) conflicts(other *player) bool {
	mine := p.faultsAhead()
	theirs := other.faultsAhead()
	n := min(len(mine), len(theirs))
	return !slices.Equal(mine[:n], theirs[:n])
}

func (p *player) faultsAhead() (faults []string) {
	for i := p.begun; p.err == nil && i < len(p.Steps); i++ {
		switch verb := p.Steps[i].Verb; {
		case verb == "failover" && slices.Max(p.holders[:i+1]) > 0: // its holder is not known yet
			faults = append(faults, fmt.Sprint(verb, " of ", p.Name))
		case siteFaults[verb] != nil:
			faults = append(faults, verb)
		}
	}
	return faults
}

func together[T any](all []T, do func(T)) {
	var group sync.WaitGroup
	for _, each := range all {
		group.Go(func() { do(each) })
	}
	group.Wait()
}

func homes(players []*player) (machines []*Machine) {
	for _, p := range players {
		if !slices.Contains(machines, p.home) {
			machines = append(machines, p.home)
		}
	}
	return machines
}

func (r *replay) setCut(cut bool) {
	r.cut = cut
	r.UnplugAll(cut)
}

// powerCycle differs from PowerOn in that an outage goes on.
func (r *replay) powerCycle(machines []*Machine, whileOff func()) {
	together(machines, r.CutPower)
	whileOff()
	for _, m := range machines {
		lab.Eventually(r.T, m.Name()+" is off", SiteTime, func() error { return r.removeGroups(m.Number) })
		m.start()
	}
	for _, m := range machines {
		m.awaitUp()
	}
	r.setCut(r.cut) // as in the simulator, no device boots so late that it misses its turn
}
