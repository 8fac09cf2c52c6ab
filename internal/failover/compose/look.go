package compose

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// minDelay is the least pause before the restart of a container. dockerd tells only after the end of a
// container that `docker stop` was the cause.
const minDelay = time.Second

// Look returns the facts of the project. It is safe for concurrent use. notes fill in what Docker forgets about images.
func (p *Project) Look(ctx context.Context, notes map[string]reconcile.Note) ([]reconcile.Part, []reconcile.ComposeRun) {
	parts, oneOffs, err := p.look(ctx, notes)
	if errors.Is(err, errRefused) { // a container may have been stopped and half removed since the list was made
		parts, oneOffs, err = p.look(ctx, notes)
	}
	if err == nil {
		return parts, oneOffs
	}
	parts = p.settings()
	for i := range parts {
		parts[i].StateText = err.Error()
	}
	return parts, nil
}

func (p *Project) look(ctx context.Context, notes map[string]reconcile.Note) (parts []reconcile.Part, oneOffs []reconcile.ComposeRun, err error) {
	all, ran, err := p.observe(ctx)
	if err != nil {
		return nil, nil, err
	}
	images := imageFinder{project: p, notes: notes, byID: map[string]image{}}
	for _, part := range p.settings() {
		part.Tagged = images.tagged(ctx, part.Name)
		replicas := replicasOf(part.Name, all)
		if len(replicas) == 0 {
			part.State = reconcile.Absent
			part.Image = images.remembered(ctx, part.Name)
			parts = append(parts, part)
		}
		for i, s := range replicas {
			part.Key = replicaKey(part.Name, i)
			part.Image = images.of(ctx, s)
			parts = append(parts, p.withState(part, s))
		}
	}
	for _, c := range ran {
		image := images.of(ctx, observation{container: c})
		oneOffs = append(oneOffs, reconcile.ComposeRun{Container: c.ID, Name: c.Labels[labelPart], Image: image, Runs: c.alive()})
	}
	return parts, oneOffs, images.err
}

// replicasOf returns one container for each number. While Compose replaces one, the old one counts until it has ended.
func replicasOf(name string, all []observation) (replicas []observation) {
	byNumber := map[int]observation{}
	for _, s := range all {
		if s.Labels[labelPart] != name {
			continue
		}
		number, _ := strconv.Atoi(s.Labels[labelNumber]) // without one, all count as the same
		newer, doubled := byNumber[number]
		outlives := s.alive() && !newer.alive()
		if outlives || !doubled {
			byNumber[number] = s
		}
	}
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		replicas = append(replicas, byNumber[number])
	}
	return replicas
}

func (p *Project) withState(part reconcile.Part, s observation) reconcile.Part {
	part.State, part.StateText = s.state()
	part.Start = s.start()
	part.Exit = s.exit()
	part.Signalled = s.signal != ""
	part.Container = s.ID
	part.Loose = p.stray(s.container)
	serves := len(s.details.HostConfig.PortBindings) > 0 || s.details.State.Health.Status != ""
	if serves && part.Work != reconcile.Awaited {
		part.Work = reconcile.Serves
	}
	return part
}

var milestones = map[string]reconcile.Milestone{"service_healthy": reconcile.Healthy, "service_completed_successfully": reconcile.Completed}

// settings returns the parts that are to have a container, as far as the accepted configuration describes them.
func (p *Project) settings() (parts []reconcile.Part) {
	names := p.Parts()
	for _, name := range names {
		own := p.config.Services[name]
		if own.idle() {
			continue
		}
		part := reconcile.Part{Key: name, Name: name, Work: p.work(name), Policy: policyOf(own.Labels), Hooked: len(own.PreStart) > 0}
		part.Tagged.Reference = plainReference(p.Reference(name))
		for _, other := range names {
			if need, needed := own.DependsOn[other]; needed {
				optional := need.Required != nil && !*need.Required
				part.Needs = append(part.Needs, reconcile.Need{Name: other, Until: milestones[need.Condition], Optional: optional})
			}
			if p.config.Services[other].NetworkMode == "service:"+name { // that network ends with this container
				part.RestartsAlong = append(part.RestartsAlong, other)
			}
		}
		parts = append(parts, part)
	}
	return parts
}

func (p *Project) work(name string) reconcile.Work {
	switch labels := p.config.Services[name].Labels; {
	case p.awaited(name):
		return reconcile.Awaited
	case policyOf(labels).Always:
		return reconcile.Serves
	case labels[labelRestart] != "": // the user has chosen "no" or "on-failure"
		return reconcile.Finishes
	}
	return reconcile.Unstated
}

// awaited reports whether another part starts only after this one has ended.
func (p *Project) awaited(name string) bool {
	for _, other := range p.config.Services {
		if milestones[other.DependsOn[name].Condition] == reconcile.Completed {
			return true
		}
	}
	return false
}

// policyOf reads the labels in which confine keeps the user's settings.
func policyOf(settings map[string]string) reconcile.Policy {
	policy := settings[labelRestart]
	delay, _ := time.ParseDuration(settings[labelRestartDelay]) // 0 if it is not set
	return reconcile.Policy{
		Restarts: policy != "" && policy != "no", Always: policy == "always" || policy == "unless-stopped", AtBoot: policy == "always",
		Delay: max(delay, minDelay),
	}
}
