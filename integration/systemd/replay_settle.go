package systemd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

const (
	lookPause = 500 * time.Millisecond
	// stepLimit exceeds the time for which a service that has ended twice counts as failing, which is up to four minutes.
	stepLimit = 5 * time.Minute
	// steadyLooks in a row must agree, because one look reads its sources at different moments.
	steadyLooks = 4
)

// passingCauses are those for which a standby is not ready yet.
var passingCauses = []string{
	api.CauseAbsent, api.CauseDockerOff, api.CauseNoQuorum, api.CauseSupervisorStarts, api.CauseNoSupervisor, api.CauseCopying,
}

// poll is like lab.Eventually, but lets the other histories go on.
func poll(check func() error) error {
	ticker := time.NewTicker(lookPause)
	defer ticker.Stop()
	for end := time.Now().Add(stepLimit); ; <-ticker.C {
		if err := check(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

// settle waits until the programs are as in the simulator, and the supervisor has seen that and plans nothing else.
func (p *player) settle() error {
	if p.moves() {
		if err := p.followMove(); err != nil {
			return err
		}
	}
	var last map[string]program
	var agreed int
	err := poll(func() error {
		now, err := p.compare()
		if agreed++; err != nil || p.changed(last, now) != nil {
			agreed = 0
		}
		if last = now; agreed < steadyLooks-1 {
			return cmp.Or(err, errors.New("the programs do not come to rest"))
		}
		return nil
	})
	err = errors.Join(err, p.checkStarts(last), p.checkStandbys())
	p.before = last
	return err
}

// followMove leaves the choice among the standbys to the cluster.
func (p *player) followMove() error {
	former := p.home
	if err := poll(p.takenOver); err != nil {
		return err
	}
	simulated := p.holders[p.begun]
	if i := slices.IndexFunc(p.machines, p.gateOpen); i >= 0 {
		p.machines[i], p.machines[simulated] = p.machines[simulated], p.machines[i]
	}
	p.home = p.machines[simulated]
	p.before = nil
	// The simulated owner brings back a device that `systemctl stop` has taken out.
	return p.shell("systemctl start edgeraft-service@$name", former)
}

func (p *player) takenOver() error {
	if !slices.ContainsFunc(p.standbys(), p.gateOpen) {
		return fmt.Errorf("the service has not left %s", p.home)
	}
	return nil
}

// awaitFailover returns when the standbys have had their chance.
func (p *player) awaitFailover() {
	check := func() error {
		found, err := p.status(p.standbys()[0])
		if found.DeviceName == p.home.Name() {
			return errors.New("the lock has not expired")
		}
		return err
	}
	if p.moves() {
		check = p.takenOver
	}
	if !p.site.cut {
		p.try(func() error { return poll(check) })
	}
}

func (p *player) status(m *Machine) (api.Service, error) {
	status, err := m.Status()
	found, _ := service.Find(status.Services, p.Name)
	if err == nil && found.Spec == nil {
		err = fmt.Errorf("%s does not know the service", m)
	}
	return found, err
}

func (p *player) compare() (map[string]program, error) {
	programs, composing := p.look(p.home)
	want := p.states[p.begun]
	got := partsim.States{}
	for name, g := range programs {
		before := p.before[name]
		if want[name] == partsim.Down { // a loop may end during the step; checkMemory tells whether it has
			before = g
		}
		got[name] = g.state(before)
	}
	switch {
	case !maps.Equal(got, want):
		return programs, fmt.Errorf("%s has %v, and the simulator %v", p.home, got, want)
	case composing:
		return programs, errors.New("the supervisor still runs Compose")
	}
	return programs, p.checkSupervisor(programs)
}

// checkSupervisor returns the reason why the supervisor may still change something.
func (p *player) checkSupervisor(programs map[string]program) error {
	open := p.gateOpen(p.home)
	if p.site.cut {
		if open && !p.sliceFrozen() {
			return errors.New("the run goes on in an outage")
		}
		return nil
	}
	found, err := p.status(p.home)
	if err != nil {
		return err
	}
	switch {
	case slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return slices.Contains(passingCauses, b.Cause) }):
	case !open:
		if found.Spec.Stopped || found.Cause == api.CauseNoneReady {
			return nil
		}
	case found.DeviceName != p.home.Name() || found.Spec.Stopped:
	case p.lasts(found):
		return p.checkMemory(found, programs)
	}
	return fmt.Errorf("the status has not settled: %+v", found)
}

// lasts reports whether the status of a run announces no change.
func (p *player) lasts(found api.Service) bool {
	switch {
	case found.Cause == api.CauseAwaitsPerson || strings.Contains(found.Detail, service.WaitsFor):
		return true
	case !slices.Contains(slices.Collect(maps.Values(p.states[p.begun])), partsim.Failing):
		return found.State == api.ServiceRunning
	case p.Waits && strings.HasSuffix(p.step().Verb, "restart"):
		return strings.Contains(found.Detail, "stays on this device")
	}
	return true
}

// checkMemory demands that the supervisor knows each program as it is, and has a reason for each that is down.
func (p *player) checkMemory(found api.Service, programs map[string]program) error {
	var memory reconcile.Memory
	if err := json.Unmarshal([]byte(p.home.peek(p.runFile("parts.json"))), &memory); err != nil {
		return fmt.Errorf("read the memory of the supervisor: %w", err)
	}
	if memory.HolderToken != found.Token || memory.StartRequests != found.Spec.Restarts {
		return errors.New("the supervisor has not begun the present run")
	}
	want := p.states[p.begun]
	for _, part := range p.Setup.Parts {
		note := memory.Notes[part.Name]
		if p.Setup.Units {
			note = memory.Notes[p.unit(part.Name)]
		}
		stays := note.Hold != "" || note.Done
		switch state := want[part.Name]; {
		case state == partsim.Failing:
			if stays {
				return fmt.Errorf("the supervisor does not retry %s", part.Name)
			}
		case note.Launched || note.Live != (programs[part.Name].version != ""):
			return fmt.Errorf("the supervisor is not done with %s", part.Name)
		case state != partsim.Down:
			if note.Hold != "" {
				return fmt.Errorf("%s runs, and the supervisor has it as %s", part.Name, note.Hold)
			}
		case !stays && found.State == api.ServiceRunning:
			return fmt.Errorf("%s is down without a reason", part.Name)
		}
	}
	return nil
}

// changed leaves out the parts that keep failing.
func (p *player) changed(before, now map[string]program) error {
	for name, state := range p.states[p.begun] {
		if state != partsim.Failing && before[name] != now[name] {
			return fmt.Errorf("%s had settled as %#v, and is now %#v", name, before[name], now[name])
		}
	}
	return nil
}

// checkRest finds what has happened after a step had settled.
func (p *player) checkRest() error {
	now, _ := p.look(p.home)
	err := p.changed(p.before, now)
	p.before = now
	return err
}

// checkStarts finds a part that has run for a moment, although it is down before and after a fault.
func (p *player) checkStarts(now map[string]program) error {
	if p.before == nil || strings.HasPrefix(p.step().Verb, "docker") {
		return nil
	}
	for _, part := range p.Setup.Parts {
		down := p.states[p.begun-1][part.Name] == partsim.Down && p.states[p.begun][part.Name] == partsim.Down
		ran := !part.Job && now[part.Name].starts() > p.before[part.Name].starts()
		if ran && down {
			return fmt.Errorf("%s has run for a moment", part.Name)
		}
	}
	return nil
}

func (p *player) checkStandbys() error {
	for _, m := range p.standbys() {
		programs, _ := p.look(m)
		for name, g := range programs {
			if g.version != "" {
				return fmt.Errorf("%s runs on the standby %s", name, m)
			}
		}
	}
	return nil
}
