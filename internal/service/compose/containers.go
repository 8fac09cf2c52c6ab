package compose

import (
	"context"
	"encoding/json"
	"net/url"
	"time"
)

// container is a row of the engine's list.
type container struct {
	ID     string
	Names  []string
	State  string // created, running, paused, restarting, exited, ...
	Status string // such as "Up 5 seconds (unhealthy)" or "Exited (1) 2 seconds ago"
	Labels map[string]string
	Mounts []struct {
		Type, Name, Source, Destination string
		RW                              bool
	}
}

func (c container) alive() bool {
	return c.State == "running" || c.State == "paused" || c.State == "restarting"
}

// filter selects the containers of the project, without those of `docker compose run`.
func (p *Project) filter(events ...string) string {
	filters := map[string][]string{"label": {labelProject + "=" + p.config.Name, labelOneOff + "=False"}}
	if len(events) > 0 {
		filters["event"] = events
	}
	text, _ := json.Marshal(filters) // texts always encode
	return "filters=" + url.QueryEscape(string(text))
}

func (p *Project) containers(ctx context.Context) ([]container, error) {
	return get[[]container](ctx, "/containers/json?all=true&"+p.filter())
}

// details is the engine's answer about one container.
type details struct {
	State struct {
		Status                string
		ExitCode, Pid         int
		StartedAt, FinishedAt time.Time
		Health                struct{ Status string } // starting, healthy or unhealthy; "" without a check
	}
	Config struct {
		Image, User string
		Env         []string
	}
	HostConfig struct {
		PortBindings map[string][]struct{ HostPort string }
	}
}

func (c container) details(ctx context.Context) (details, error) {
	return get[details](ctx, "/containers/"+c.ID+"/json")
}
