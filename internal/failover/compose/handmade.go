package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// HandMade is a container of the project that a person has made, as with `docker compose up -d`.
type HandMade struct {
	ID, Name, Part, State string
	PID                   int // 0 unless it runs
	// Described is false for a part that the accepted configuration does not have.
	Described bool
	// Restarts is true while Docker would start it after a kill or at boot.
	Restarts bool
}

// Is reports whether both are the same container.
func (h HandMade) Is(other HandMade) bool { return h.ID == other.ID }

// Runs reports whether the container has a process.
func (h HandMade) Runs() bool { return h.PID != 0 }

// Scope returns the name of the container's control group, with Docker's cgroup driver systemd.
func (h HandMade) Scope() string { return "docker-" + h.ID + ".scope" }

// HandMade returns the containers that edgeraft has not made, ordered by their ID.
func (p *Project) HandMade(ctx context.Context) (found []HandMade, err error) {
	all, err := p.projectContainers(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		if !p.stray(c) || (!p.describes(c) && !c.madeFrom(p.spec.Compose)) {
			continue
		}
		d, err := c.details(ctx)
		if errors.Is(err, errNotFound) {
			continue // it was removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		policy := d.HostConfig.RestartPolicy.Name
		found = append(found, HandMade{
			ID: c.ID, Name: c.name(), Part: c.Labels[labelPart], State: d.State.Status, PID: d.State.Pid,
			Described: p.describes(c), Restarts: policy != "" && policy != "no",
		})
	}
	slices.SortFunc(found, func(a, b HandMade) int { return strings.Compare(a.ID, b.ID) })
	return found, nil
}

// EndRestarts leaves the restarts of a container to the supervisor. It does not interrupt the container.
func (h HandMade) EndRestarts(ctx context.Context) error { return h.setPolicy(ctx, "no") }

func (h HandMade) setPolicy(ctx context.Context, policy string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*engineTimeout)
	defer cancel()
	if _, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "update", "--restart", policy, h.ID); err != nil {
		return fmt.Errorf("set the restart policy of the container %s: %w", h.Part, err)
	}
	return nil
}

// returnRestarts undoes EndRestarts, which Compose does not see as a change.
func (p *Project) returnRestarts(ctx context.Context) error {
	made, err := p.HandMade(ctx)
	for _, h := range made {
		if labels := p.config.Services[h.Part].Labels; policyOf(labels).Restarts && !h.Restarts {
			err = errors.Join(err, h.setPolicy(ctx, labels[labelRestart]))
		}
	}
	return err
}

// ErrUnused is the error of Reread for files from which no container has been made since their last change.
var ErrUnused = errors.New("no container was made from the present files")

// Reread returns the project as its files describe it now, and its configuration. The files must be those from
// which the containers were made: that is root's consent to them. It also stores the origin of each part.
func (p *Project) Reread(ctx context.Context, made []HandMade, known reconcile.MadeFrom) (next *Project, resolved []byte, err error) {
	known = p.MadeFrom(known, made)
	if known.Files != filesStamp(p.spec) {
		return nil, nil, ErrUnused
	}
	if next, resolved, err = p.reread(ctx); err != nil {
		return nil, nil, err
	}
	accepted, err := failover.LoadAccepted(p.spec.Name) // --accept does not restart the supervisor
	if err != nil {
		return nil, nil, err
	}
	if err := next.Unfenced(accepted.Spec.Meant).NotIn(p).Refusal(); err != nil {
		return nil, nil, err
	}
	misfits, err := next.misfits(ctx, made, known)
	if err != nil {
		return nil, nil, err
	}
	fitting := slices.DeleteFunc(next.Parts(), func(part string) bool {
		return misfits[part] != nil || !slices.ContainsFunc(made, func(h HandMade) bool { return h.Part == part })
	})
	if err := p.keepOrigins(next, fitting, made); err != nil {
		return nil, nil, fmt.Errorf("store the settings of the containers: %w", err)
	}
	if len(misfits) > 0 {
		return nil, nil, misfits[slices.Sorted(maps.Keys(misfits))[0]]
	}
	return next, resolved, nil
}

func (p *Project) reread(ctx context.Context) (next *Project, resolved []byte, err error) {
	spec := p.spec
	if spec.ComposeSum, err = Sum(spec); err != nil {
		return nil, nil, err
	}
	if resolved, err = Resolve(ctx, spec); err != nil {
		return nil, nil, err
	}
	if next, err = New(spec, resolved); err != nil {
		return nil, nil, err
	}
	next.signals = p.signals
	if next.Name() != p.Name() {
		return nil, nil, fmt.Errorf("%s names the project %s, and not %s", spec.Compose, next.Name(), p.Name())
	}
	return next, resolved, nil
}

// RunsByHand reports whether a person's containers run, and would be adopted with the present files.
func (p *Project) RunsByHand(ctx context.Context, known reconcile.MadeFrom) bool {
	made, _ := p.HandMade(ctx) // without an answer, none counts
	if !slices.ContainsFunc(made, HandMade.Runs) {
		return false
	}
	misfits, err := p.misfits(ctx, made, known)
	return err == nil && len(misfits) == 0
}

// WithSum returns the project under the checksum of other files.
func (p *Project) WithSum(sum string) *Project {
	other := &Project{spec: p.spec, config: p.config, resolved: p.resolved, file: p.file, signals: p.signals}
	other.spec.ComposeSum = sum
	return other
}

// filesStamp changes with each edit of the files. Their times are only compared for equality, so the clock may be wrong.
func filesStamp(spec service.Spec) string {
	var times []int64
	for _, path := range slices.Concat(Sources(spec), VariableFiles(spec)) {
		times = append(times, lastChange([]string{path}).UnixNano())
	}
	return fmt.Sprint(times)
}

// MadeFrom adds the present containers and files to what is known.
func (p *Project) MadeFrom(known reconcile.MadeFrom, made []HandMade) (look reconcile.MadeFrom) {
	if len(made) == 0 {
		return look
	}
	for _, h := range made {
		look.Containers = append(look.Containers, h.ID)
	}
	look.Files = filesStamp(p.spec)
	return known.WithLook(look)
}

// misfits tells how the containers differ from the files, by the name of their part.
func (p *Project) misfits(ctx context.Context, made []HandMade, known reconcile.MadeFrom) (map[string]error, error) {
	made = slices.DeleteFunc(slices.Clone(made), func(h HandMade) bool { return !slices.Contains(p.Parts(), h.Part) })
	if len(made) == 0 || p.MadeFrom(known, made).Files != filesStamp(p.spec) { // also a change while they were read
		return nil, ErrUnused
	}
	changes, err := p.Changes(ctx)
	if err != nil {
		return nil, err
	}
	var parts []string
	for _, h := range made {
		parts = append(parts, h.Part)
	}
	outdated, err := Outdated(ctx, p.spec, parts)
	if err != nil {
		return nil, err
	}
	found, err := p.partsOfOutdated(outdated, made)
	if err != nil {
		return nil, err
	}
	for part, differences := range changes.unknownOf {
		found[part] = errors.New(differences.Summary())
	}
	return found, nil
}

// partsOfOutdated returns the misfits for the names of containers that Compose would replace.
func (p *Project) partsOfOutdated(outdated []string, made []HandMade) (map[string]error, error) {
	found := map[string]error{}
	for _, name := range outdated {
		if service.Meant(p.spec, name) {
			continue
		}
		differs := fmt.Errorf("the container %s has other options", name)
		i := slices.IndexFunc(made, func(h HandMade) bool { return h.Name == name })
		if i < 0 { // it may have been renamed meanwhile, so no part is known to fit
			return nil, differs
		}
		found[made[i].Part] = differs
	}
	return found, nil
}
