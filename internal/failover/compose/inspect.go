package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// Inspect is that of a failover.Resource. kept is as in a reconcile.Plan.
func (p *Project) Inspect(ctx context.Context, files *conffile.Reader, kept map[string]reconcile.Image) (found failover.Inspection, err error) {
	if err := p.findDockerRoot(ctx); err != nil {
		return found, err
	}
	for _, name := range p.Parts() {
		installed, err := p.nextImage(ctx, name, kept[name])
		if err != nil {
			return failover.Inspection{}, err
		}
		part := p.describe(name)
		part.Program = p.programOf(name, installed, p.Reference(name))
		part.Arch = installed.Architecture
		p.addFiles(&part, files)
		lacks, err := p.lackingContainers(ctx, name)
		if err != nil {
			return failover.Inspection{}, err
		}
		part.Lacks = append(part.Lacks, lacks...)
		found.Parts = append(found.Parts, part)
		if err := failover.Missing(p.devices(name)); err != nil {
			found.Unplugged = append(found.Unplugged, err)
		}
	}
	all, err := composeContainers(ctx)
	found.Faults = slices.Concat(p.outsiders(all), p.withoutImages(ctx, all))
	_, noImage := p.sideImages(ctx)
	noObject := p.addObjects(ctx, found.Parts)
	return found, cmp.Or(err, noImage, noObject)
}

func (p *Project) findDockerRoot(ctx context.Context) error {
	if p.dockerRoot != "" {
		return nil
	}
	info, err := get[engineInfo](ctx, "/info")
	p.dockerRoot = info.DockerRootDir
	p.containerdStore = info.containerdStore()
	return err
}

// outsiders returns the running containers that seem to belong to the service, and that no fence ends.
func (p *Project) outsiders(all []container) (found profile.Differences) {
	for _, c := range all {
		switch project := c.Labels[labelProject]; {
		case !c.alive() || p.describes(c) || c.Labels[labelService] != "":
		case project == p.config.Name:
			found = append(found, profile.Difference{Subject: c.name(), Text: fmt.Sprintf(
				"the container %s runs in the project %s, and its files do not describe it. Name its file %s with a further --compose, "+
					"or give each file a project of its own with `name:`", c.name(), project, strings.Join(c.files(), ", "))})
		case c.madeFrom(p.spec.Compose):
			found = append(found, profile.Difference{Subject: project, Text: fmt.Sprintf(
				"the project %s runs from the same file as the project %s, so there may be two copies. Stop it with `docker compose -p %[1]s stop`", project, p.config.Name)})
		}
	}
	return found
}

func (p *Project) devices(parts ...string) (paths []string) {
	for _, name := range parts {
		for _, d := range p.config.Services[name].Devices {
			if filepath.IsAbs(string(d)) {
				paths = append(paths, string(d))
			}
		}
	}
	return paths
}

// Survey looks at the project before it is accepted. An error means that it cannot run under a supervisor.
func (p *Project) Survey(ctx context.Context) (failover.Survey, error) {
	info, err := get[engineInfo](ctx, "/info")
	if err != nil {
		return failover.Survey{}, err
	}
	if info.CgroupDriver != "systemd" {
		return failover.Survey{}, fmt.Errorf(`dockerd uses the cgroup driver %s, so edgeraft could not end its containers; `+
			`add "exec-opts": ["native.cgroupdriver=systemd"] to /etc/docker/daemon.json`, info.CgroupDriver)
	}
	if _, err := p.Images(ctx); err != nil {
		return failover.Survey{}, err
	}
	if _, err := p.sideImages(ctx); err != nil {
		return failover.Survey{}, err
	}
	all, err := p.containers(ctx)
	if err != nil {
		return failover.Survey{}, err
	}
	survey := failover.Survey{Active: slices.ContainsFunc(all, container.alive), Devices: p.devices(p.Parts()...), Traces: p.traces(ctx, all, info.DockerRootDir)}
	for i, name := range p.Parts() {
		settings := p.config.Services[name]
		survey.Privileged = survey.Privileged || settings.Privileged || len(settings.DeviceRules) > 0
		if survey.Traces[i].Added, err = p.addedFiles(ctx, name, all); err != nil {
			return failover.Survey{}, err
		}
	}
	for _, c := range all {
		if owner := c.Labels[labelService]; owner != "" && owner != p.spec.Name && slices.Contains(failover.AcceptedNames(), owner) {
			return failover.Survey{}, fmt.Errorf("the Compose project %s belongs to the service %s", p.config.Name, owner)
		}
	}
	return survey, nil
}

// withoutImages returns the containers of a person that Confine could not give their images.
func (p *Project) withoutImages(ctx context.Context, all []container) (found profile.Differences) {
	for _, c := range p.described(all) {
		if !p.stray(c) {
			continue
		}
		if _, err := findImage(ctx, c.ImageID); errors.Is(err, errNotFound) {
			found = append(found, profile.Difference{Subject: c.name(), Text: fmt.Sprintf(
				"Docker has removed the image of the container %s, so it could not start again as it is. Type: %s", c.name(), CommandLine(p.spec, "up -d"))})
		}
	}
	return found
}
