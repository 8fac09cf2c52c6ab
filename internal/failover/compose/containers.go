package compose

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/conffile"
)

// container is a row of the engine's list.
type container struct {
	ID      string
	Names   []string
	Image   string
	ImageID string
	Created int64  // in seconds since 1970
	State   string // created, running, paused, restarting, exited, ...
	Status  string // such as "Up 5 seconds (unhealthy)" or "Exited (1) 2 seconds ago"
	Labels  map[string]string
	Mounts  []struct {
		Type, Name, Source, Destination string
		RW                              bool
	}
}

func (c container) alive() bool {
	return c.State == "running" || c.State == "paused" || c.State == "restarting"
}

// oneOff reports whether `docker compose run` has made the container.
func (c container) oneOff() bool { return c.Labels[labelOneOff] != "False" }

// filter selects the containers of the project, without those of `docker compose run`.
func (p *Project) filter() string {
	return encodeFilters(map[string][]string{"label": {labelProject + "=" + p.config.Name, labelOneOff + "=False"}})
}

// wideFilter also selects those of `docker compose run`.
func (p *Project) wideFilter(events ...string) string {
	filters := map[string][]string{"label": {labelProject + "=" + p.config.Name}}
	if len(events) > 0 {
		filters["event"] = events
	}
	return encodeFilters(filters)
}

func encodeFilters(filters map[string][]string) string {
	text, _ := json.Marshal(filters) // texts always encode
	return "filters=" + url.QueryEscape(string(text))
}

// containers returns the containers that the files of the project describe.
func (p *Project) containers(ctx context.Context) ([]container, error) {
	all, err := p.projectContainers(ctx)
	return p.described(all), err
}

// projectContainers also returns those that other files have added to the project.
func (p *Project) projectContainers(ctx context.Context) ([]container, error) {
	return get[[]container](ctx, "/containers/json?all=true&"+p.filter())
}

// composeContainers returns the containers of all projects.
func composeContainers(ctx context.Context) ([]container, error) {
	return get[[]container](ctx, "/containers/json?all=true&filters="+url.QueryEscape(`{"label":["`+labelOneOff+`=False"]}`))
}

func (p *Project) describes(c container) bool {
	_, ok := p.config.Services[c.Labels[labelPart]]
	return ok && c.Labels[labelProject] == p.config.Name
}

func (p *Project) described(all []container) []container {
	return slices.DeleteFunc(slices.Clone(all), func(c container) bool { return !p.describes(c) })
}

func (c container) name() string {
	if len(c.Names) == 0 {
		return c.ID
	}
	return strings.TrimPrefix(c.Names[len(c.Names)-1], "/")
}

// files returns the Compose files from which a container was made.
func (c container) files() []string {
	return absolute(c.Labels[labelDirectory], c.Labels[labelFiles], ",")
}

func (c container) madeFrom(file string) bool {
	return slices.ContainsFunc(c.files(), func(own string) bool { return conffile.Resolve(own) == conffile.Resolve(file) })
}

// details is the engine's answer about one container.
type details struct {
	Created      time.Time
	HostnamePath string
	State        struct {
		Status                string
		Error                 string // of its last start
		ExitCode, Pid         int
		StartedAt, FinishedAt time.Time
		Health                struct{ Status string } // starting, healthy or unhealthy; "" without a check
	}
	Config     runConfig
	HostConfig struct {
		NetworkMode   string
		PidMode       string
		IpcMode       string
		VolumesFrom   []string
		PortBindings  map[string][]struct{ HostPort string }
		RestartPolicy struct{ Name string }
	}
}

// runConfig has the settings that a container inherits from its image, unless it has its own.
type runConfig struct {
	Image                string // as the container was asked for
	User                 string
	StopSignal           string // a name or a number; "" is SIGTERM
	Env, Cmd, Entrypoint []string
	Labels               map[string]string
}

// details returns errNotFound also while dockerd removes a container, and so cannot describe it.
func (c container) details(ctx context.Context) (details, error) {
	d, err := get[details](ctx, "/containers/"+c.ID+"/json")
	if errors.Is(err, errRefused) && !c.alive() {
		err = errNotFound
	}
	return d, err
}
