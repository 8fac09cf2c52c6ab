package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

const labelVolume = "com.docker.compose.volume"

// systemMounts are folders that containers mount to see their host, not to keep data.
var systemMounts = []string{"/dev", "/proc", "/sys", "/run", "/var/run", "/tmp", "/usr", "/lib", "/etc/localtime", "/etc/timezone"}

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

// mounts returns the paths on the host to which the containers may write data.
func (p *Project) mounts(dockerRoot string) (paths []string) {
	for _, part := range p.config.Services {
		for _, v := range part.Volumes {
			system := v.Source == "/" || slices.ContainsFunc(systemMounts, func(dir string) bool { return service.Within(v.Source, dir) })
			switch {
			case v.ReadOnly || v.Source == "" || system:
			case v.Type == "bind":
				paths = append(paths, v.Source)
			case v.Type == "volume":
				if folder := p.config.Volumes[v.Source].folder(dockerRoot); folder != "" {
					paths = append(paths, folder)
				}
			}
		}
	}
	return paths
}

// anonymousMounts returns the folders of a container's volumes that the project does not name. Images
// declare such volumes, too.
func (p *Project) anonymousMounts(c container) (paths []string) {
	named := slices.Collect(maps.Values(p.config.Volumes))
	for _, m := range c.Mounts {
		if m.Type == "volume" && m.Source != "" && !slices.ContainsFunc(named, func(v volume) bool { return v.Name == m.Name }) {
			paths = append(paths, m.Source)
		}
	}
	return paths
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
		replicated := slices.ContainsFunc(folders, func(f string) bool { return service.Within(f, own) || service.Within(own, f) })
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

// missingExternal names an external volume or network that this device lacks.
func (p *Project) missingExternal(ctx context.Context) error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(p.config.Volumes)) {
		errs = append(errs, p.config.Volumes[key].missing(ctx, "volume"))
	}
	for _, key := range slices.Sorted(maps.Keys(p.config.Networks)) {
		errs = append(errs, p.config.Networks[key].missing(ctx, "network"))
	}
	return cmp.Or(errs...)
}

func (o object) missing(ctx context.Context, kind string) error {
	if !o.External {
		return nil
	}
	_, err := get[struct{}](ctx, "/"+kind+"s/"+url.PathEscape(o.Name))
	if errors.Is(err, errNotFound) {
		return fmt.Errorf("the external %s %s is missing; create it as on the other devices: docker %[1]s create %[2]s", kind, o.Name)
	}
	return err
}
