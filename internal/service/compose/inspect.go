package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
)

type image struct {
	ID          string
	RepoDigests []string
	Config      struct{ Labels map[string]string }
}

// version prefers names that are the same for the images of all architectures.
func (i image) version() string {
	_, digest, _ := strings.Cut(cmp.Or(append(i.RepoDigests, i.ID)...), "sha256:")
	return cmp.Or(i.Config.Labels["org.opencontainers.image.version"], digest[:min(len(digest), 12)])
}

// versions returns the versions of all images, or an error if one is missing.
func (p *Project) versions(ctx context.Context) (string, error) {
	var versions []string
	for _, name := range p.parts() {
		reference := cmp.Or(p.config.Services[name].Image, p.config.Name+"-"+name) // Compose's name of a built image
		found, err := get[image](ctx, "/images/"+reference+"/json")
		if errors.Is(err, errNotFound) {
			return "", fmt.Errorf("the image %s is missing; type in %s: docker compose pull (or build)", reference, filepath.Dir(p.spec.Compose))
		}
		if err != nil {
			return "", err
		}
		versions = append(versions, name+" "+found.version())
	}
	return strings.Join(versions, ", "), nil
}

func (p *Project) devices() (paths []string) {
	for _, name := range p.parts() {
		for _, d := range p.config.Services[name].Devices {
			if filepath.IsAbs(string(d)) {
				paths = append(paths, string(d))
			}
		}
	}
	return paths
}

// Inspect implements service.Resource.
func (p *Project) Inspect(ctx context.Context) (version string, err error) {
	if version, err = p.versions(ctx); err != nil {
		return "", err
	}
	return version, cmp.Or(p.missingExternal(ctx), service.Missing(p.devices()))
}

// Survey looks at the project before it is accepted. An error means that it cannot run under a supervisor.
func (p *Project) Survey(ctx context.Context) (service.Survey, error) {
	info, err := get[engineInfo](ctx, "/info")
	if err != nil {
		return service.Survey{}, err
	}
	if info.CgroupDriver != "systemd" {
		return service.Survey{}, fmt.Errorf(`dockerd uses the cgroup driver %s, so edgeraft could not end its containers; `+
			`add "exec-opts": ["native.cgroupdriver=systemd"] to /etc/docker/daemon.json`, info.CgroupDriver)
	}
	if _, err := p.versions(ctx); err != nil {
		return service.Survey{}, err
	}
	if err := p.missingExternal(ctx); err != nil {
		return service.Survey{}, err
	}
	all, err := p.containers(ctx)
	if err != nil {
		return service.Survey{}, err
	}
	survey := service.Survey{Active: slices.ContainsFunc(all, container.alive), Devices: p.devices(), Folders: p.mounts(info.DockerRootDir)}
	for _, c := range all {
		if owner := c.Labels[labelService]; owner != "" && owner != p.spec.Name && slices.Contains(service.AcceptedNames(), owner) {
			return service.Survey{}, fmt.Errorf("the Compose project %s belongs to the service %s", p.config.Name, owner)
		}
		survey.Folders = append(survey.Folders, p.anonymousMounts(c)...)
	}
	slices.Sort(survey.Folders)
	survey.Folders = slices.Compact(survey.Folders)
	return survey, nil
}
