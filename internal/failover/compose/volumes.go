package compose

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

const labelVolume = "com.docker.compose.volume"

// object is a volume or a network of a project.
type object struct {
	Name     string
	External bool // Compose does not create it
}

type volume struct {
	object
	Driver  string
	Options map[string]string `json:"driver_opts"`
	Labels  map[string]string
}

func (v volume) local() bool { return v.Driver == "" || v.Driver == "local" }

// plain reports whether Docker keeps the volume in a folder of its own.
func (v volume) plain() bool { return v.local() && v.Options["device"] == "" }

// folder returns the place of the volume's files on this device. It is "" for other storage, such as NFS.
func (v volume) folder(dockerRoot string) string {
	switch {
	case v.plain():
		return filepath.Join(dockerRoot, "volumes", v.Name, "_data")
	case v.local() && slices.Contains(strings.Split(v.Options["o"], ","), "bind"):
		return v.Options["device"]
	}
	return ""
}

// Traces returns what Docker knows about the data of each part.
func (p *Project) Traces(ctx context.Context) ([]failover.Trace, error) {
	info, err := get[engineInfo](ctx, "/info")
	if err != nil {
		return nil, err
	}
	all, err := p.containers(ctx)
	return p.traces(ctx, all, info.DockerRootDir), err
}

func (p *Project) traces(ctx context.Context, all []container, dockerRoot string) (traces []failover.Trace) {
	for _, name := range p.Parts() {
		t := failover.Trace{Part: "the container " + name, DockerRoot: dockerRoot, Volumes: p.declaredVolumes(name, dockerRoot)}
		for _, c := range all {
			if c.Labels[labelPart] != name {
				continue
			}
			t.Volumes = withAnonymous(t.Volumes, c)
			// The processes of `docker exec` are no descendants, and do not count.
			if found, err := c.details(ctx); err == nil && found.State.Pid > 0 {
				t.Processes = append(append(t.Processes, found.State.Pid), proctree.CheckedDescendants(found.State.Pid)...)
			}
		}
		traces = append(traces, t)
	}
	return traces
}

// declaredVolumes returns the volumes and bind mounts that the file gives to a part.
func (p *Project) declaredVolumes(part, dockerRoot string) (volumes []failover.Volume) {
	for _, v := range p.config.Services[part].Volumes {
		found := failover.Volume{Target: v.Target, ReadOnly: v.ReadOnly}
		switch {
		case v.Type == "bind":
			found.Source = filepath.Clean(v.Source)
		case v.Type != "volume":
			continue
		case v.Source == "":
			found.Anonymous = true
		default:
			found.Source = p.config.Volumes[v.Source].folder(dockerRoot)
		}
		volumes = append(volumes, found)
	}
	return volumes
}

// withAnonymous adds the volumes of a container that the project does not name. Images declare such
// volumes, too.
func withAnonymous(volumes []failover.Volume, c container) []failover.Volume {
next:
	for _, m := range c.Mounts {
		for i, v := range volumes {
			if filepath.Clean(v.Target) != filepath.Clean(m.Destination) {
				continue
			}
			if v.Anonymous {
				volumes[i].Source = m.Source
			}
			continue next
		}
		if m.Type == "volume" {
			volumes = append(volumes, failover.Volume{Source: m.Source, Target: m.Destination, ReadOnly: !m.RW, Anonymous: true})
		}
	}
	return volumes
}

// CreateVolumes creates the missing volumes that have any of these folders, and must come before their
// first copy. Docker gives the folder of a new volume to root, also if it exists. If that happened at a
// failover, a container without root could no longer write to its data.
func (p *Project) CreateVolumes(ctx context.Context, folders []string) error {
	info, err := get[engineInfo](ctx, "/info")
	if err != nil {
		return err
	}
	for key, v := range p.config.Volumes {
		own := v.folder(info.DockerRootDir)
		replicated := slices.ContainsFunc(folders, func(f string) bool { return fspath.Overlap(f, own) })
		if v.External || !v.plain() || !replicated {
			continue
		}
		// The command leaves an existing volume as it is. By the labels, Compose knows it as its own.
		args := []string{"--host", "unix://" + engineSocket, "volume", "create", "--label", labelProject + "=" + p.config.Name, "--label", labelVolume + "=" + key}
		for name, value := range v.Labels {
			args = append(args, "--label", name+"="+value)
		}
		for name, value := range v.Options {
			args = append(args, "--opt", name+"="+value)
		}
		if _, err := command.Output(ctx, "docker", append(args, "--", v.Name)...); err != nil {
			return fmt.Errorf("create the volume %s: %w", v.Name, err)
		}
	}
	return nil
}
