package compose

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

// Some keys name a network or a container that the files do not declare. Each device needs those, too.

// declareModeNetworks treats a network that only network_mode names as an external one.
func (c *config) declareModeNetworks() {
	provided := []string{"", "default", "bridge", "host", "none"}
	for _, n := range c.Networks {
		if !n.External {
			provided = append(provided, n.Name)
		}
	}
	for name, part := range c.Services {
		mode := part.NetworkMode
		if slices.Contains(provided, mode) || strings.Contains(mode, ":") {
			continue
		}
		if c.Networks == nil {
			c.Networks = map[string]network{}
		}
		if _, declared := c.Networks[mode]; !declared {
			c.Networks[mode] = network{object: object{Name: mode, External: true}}
		}
		part.Networks = map[string]attachment{mode: {}}
		c.Services[name] = part
	}
}

// lackingContainers returns the containers outside the project without which a part does not start.
func (p *Project) lackingContainers(ctx context.Context, name string) (lacks []profile.Lack, err error) {
	part := p.config.Services[name]
	namespaces := []string{part.NetworkMode, part.PID, part.IPC}
	for _, value := range slices.Concat(namespaces, part.VolumesFrom) {
		other, named := strings.CutPrefix(value, "container:")
		other, _, _ = strings.Cut(other, ":") // volumes_from may end with a mode
		if !named || p.makes(other) {
			continue
		}
		switch found, err := get[details](ctx, "/containers/"+url.PathEscape(other)+"/json"); {
		case errors.Is(err, errNotFound):
			lacks = append(lacks, profile.Lack{Name: other, Role: "the container"})
		case err != nil:
			return nil, fmt.Errorf("look at the container %s: %w", other, err)
		case found.State.Pid == 0 && slices.Contains(namespaces, value):
			lacks = append(lacks, profile.Lack{Name: other, Role: "the running container"})
		}
	}
	return lacks, nil
}

// makes reports whether Compose gives this name to the first container of a part.
func (p *Project) makes(container string) bool {
	return slices.ContainsFunc(p.Parts(), func(part string) bool {
		return container == p.config.Services[part].ContainerName || container == p.config.Name+"-"+part+"-1"
	})
}
