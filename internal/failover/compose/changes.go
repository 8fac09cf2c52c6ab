package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// Changes says what a start from the files would change in the containers of this device.
type Changes struct {
	// Unknown has the differences of containers that edgeraft has not made, and so must not change.
	Unknown profile.Differences
	// Remounts has the changed mounts of the containers that the service has made.
	Remounts profile.Differences
	// Outsiders has the running containers that belong to the files or to the project, and not to both.
	Outsiders profile.Differences
	// Outdated is for the result of the function Outdated.
	Outdated []string
	// Remade has the names of the containers that are made anew.
	Remade []string
	// Running has the parts that run without edgeraft. Idle has those that do not, and that no other part
	// awaits as a job.
	Running, Idle []string

	unknownOf map[string]profile.Differences // Unknown, by part
}

// Changes compares the files of a project with its containers.
func (p *Project) Changes(ctx context.Context) (Changes, error) { return p.changes(ctx, p.stray) }

// ChangesOnHolder is Changes for a project that runs under its service, which has taken over a person's containers, too.
func (p *Project) ChangesOnHolder(ctx context.Context) (Changes, error) {
	return p.changes(ctx, func(container) bool { return false })
}

func (p *Project) changes(ctx context.Context, foreign func(container) bool) (Changes, error) {
	all, err := composeContainers(ctx)
	if err == nil {
		err = p.findDockerRoot(ctx)
	}
	if err != nil {
		return Changes{}, err
	}
	changes := Changes{Outsiders: p.outsiders(all), unknownOf: map[string]profile.Differences{}}
	all = p.described(all)
	for _, name := range p.Parts() {
		before := len(changes.Unknown)
		if err := p.compare(ctx, name, all, foreign, &changes); err != nil {
			return Changes{}, fmt.Errorf("look at the container %s: %w", name, err)
		}
		if own := changes.Unknown[before:]; len(own) > 0 {
			changes.unknownOf[name] = own
		}
	}
	return changes, nil
}

func (p *Project) compare(ctx context.Context, name string, all []container, foreign func(container) bool, changes *Changes) error {
	file := p.config.Services[name]
	would := p.describe(name)
	installed, err := p.image(ctx, name)
	if err != nil {
		return err
	}
	would.Program = profile.Program{Name: p.Reference(name), Digest: installed.ID}
	running := 0
	for _, c := range all {
		if c.Labels[labelPart] != name {
			continue
		}
		d, err := c.details(ctx)
		if errors.Is(err, errNotFound) {
			continue
		} else if err != nil {
			return err
		}
		is := describeRunning(c, d, installed.Config, file)
		switch {
		case !foreign(c):
			changes.Remounts = append(changes.Remounts, profile.Remounts(would, is)...)
			continue
		case c.alive():
			running++
			changes.Unknown = append(changes.Unknown, profile.Adopt(would, is)...)
		default: // the next `up` would make it anew, too; but its mounts show where its data is
			lost, _ := profile.Remounts(would, is).Split()
			changes.Unknown = append(changes.Unknown, lost...)
		}
		changes.Remade = append(changes.Remade, c.name())
	}
	if running > file.replicas() {
		changes.Unknown = append(changes.Unknown, profile.Difference{Text: fmt.Sprintf("%s has %d containers, and would have %d", name, running, file.replicas())})
	}
	if running > 0 {
		changes.Running = append(changes.Running, name)
	} else if file.replicas() > 0 && !p.awaited(name) {
		changes.Idle = append(changes.Idle, name)
	}
	return nil
}

// recreated matches a line of the progress of Compose.
var recreated = lazy.Regexp(`Container "?([\w.-]+)"?\s+Recreate\b`)

// Outdated returns the containers of these parts that Compose itself would make anew from the files. It knows
// every option, but does not tell which one differs. Before version 2.18 it cannot be asked.
func Outdated(ctx context.Context, spec service.Spec, parts []string) ([]string, error) {
	alone, err := wouldRecreate(ctx, spec, parts, "--no-deps")
	if err != nil {
		return nil, err
	}
	if len(alone) == 0 {
		return nil, nil
	}
	// For some versions, such as 2.26, the dependencies that --no-deps leaves out are a changed option.
	together, err := wouldRecreate(ctx, spec, parts)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(alone, func(name string) bool { return !slices.Contains(together, name) }), nil
}

func wouldRecreate(ctx context.Context, spec service.Spec, parts []string, flags ...string) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	args := slices.Concat([]string{"--ansi", "never", "--dry-run", "up", "--no-start", "--no-build", "--pull", "never"}, flags, []string{"--"}, parts)
	with, args := original(spec, nil, args...)
	output, progress, err := with.Run(ctx, "docker", args...)
	if ctx.Err() != nil || command.Exceeded(err) {
		return nil, fmt.Errorf("ask Compose which containers differ from their files: %w", cmp.Or(ctx.Err(), err))
	}
	for _, match := range recreated().FindAllSubmatch(append(output, progress...), -1) {
		names = append(names, string(match[1]))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (p part) replicas() int {
	switch {
	case p.Scale != nil:
		return *p.Scale
	case p.Deploy.Replicas != nil:
		return *p.Deploy.Replicas
	}
	return 1
}
