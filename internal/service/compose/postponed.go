package compose

import (
	"context"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
)

// `docker compose up` would also start the parts that a person has stopped. While there are such parts, the start of all
// containers is therefore postponed, and each one starts by itself as soon as the parts that it needs are up.

// Postpone takes the place of Start. It leaves alone the containers that a person has made, and the jobs that are done.
func (p *Project) Postpone(ctx context.Context) {
	p.events.noteAsked(false, p.Parts()...) // a command from before the run has been refused
	all, _ := p.containers(ctx)             // without an answer, they wait for a person
	for _, c := range all {
		if !p.events.wasDone(c.Labels[labelPart]) && !c.alive() && !p.stray(c) {
			p.events.change(c.ID, func(p *eventHistory) { p.postponed = true })
		}
	}
}

// DoneJobs returns the parts that were last seen as jobs that have ended. A container that was made anew does not tell that.
func (p *Project) DoneJobs() []string {
	return slices.DeleteFunc(p.Parts(), func(name string) bool { return !p.events.wasDone(name) })
}

// RecallJobs takes the DoneJobs of an earlier process.
func (p *Project) RecallJobs(names []string) {
	for _, name := range names {
		p.events.noteDone(name, true)
	}
}

// runnable returns the parts that need none of the stopped ones. A job runs only for a part that needs it, because a
// migration must not precede a restore.
func (p *Project) runnable(stopped []string) (parts []string) {
	if len(stopped) == 0 {
		return p.Parts()
	}
	for _, name := range p.Parts() {
		needs := p.withDependencies(name)
		serves := p.standsAlone(name) && !p.events.wasDone(name)
		if serves && !slices.ContainsFunc(needs, func(other string) bool { return slices.Contains(stopped, other) }) {
			parts = append(parts, needs...)
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

func (p *Project) withDependencies(parts ...string) []string {
	parts = slices.Clone(parts)
	for i := 0; i < len(parts); i++ {
		for name := range p.config.Services[parts[i]].DependsOn {
			if !slices.Contains(parts, name) {
				parts = append(parts, name)
			}
		}
	}
	return parts
}

// isPostponed is false for a part that is itself stopped, and for one that a person starts.
func (s observation) isPostponed() bool {
	return s.history.postponed && s.stopTyped.IsZero() && !s.asked && (s.exited() || s.details.State.Status == "created")
}

// postponedPhase is phase for such a container.
func (p *Project) postponedPhase(s observation, all []observation) (service.Phase, string) {
	if stopped := p.Stopped().Parts; !slices.Contains(p.runnable(stopped), s.Labels[labelPart]) {
		phase, _ := p.phase(s)
		return phase, "stays down with the stopped " + strings.Join(stopped, ", ") + ", and " + waitsForUp
	}
	for _, other := range all {
		need, needed := p.config.Services[s.Labels[labelPart]].DependsOn[other.Labels[labelPart]]
		if needed && !p.fulfils(other, need.Condition) {
			return service.Changing, "starts after " + other.Labels[labelPart]
		}
	}
	return service.Interrupted, "was not started, because a container was stopped by hand"
}

// fulfils knows the conditions of depends_on.
func (p *Project) fulfils(s observation, condition string) bool {
	phase, _ := p.phase(s)
	switch condition {
	case "service_completed_successfully":
		return phase == service.Done
	case "service_healthy":
		return phase == service.Up
	}
	return phase == service.Done || s.details.State.Pid != 0
}

// startPostponed tries it once. After a failure, the container is judged like any other.
func (p *Project) startPostponed(ctx context.Context, c container) error {
	err := p.launch(ctx, "start", c)
	if err != nil {
		p.events.change(c.ID, func(p *eventHistory) { *p = eventHistory{daemon: p.daemon, launches: p.launches, reported: p.reported} })
	}
	return err
}
