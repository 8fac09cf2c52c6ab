package compose

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// Condition implements service.Resource.
func (p *Project) Condition(ctx context.Context) (service.Condition, error) {
	all, err := p.containers(ctx)
	if err != nil {
		return service.Condition{}, err
	}
	worst, culprit := p.judge(all)
	if worst.Phase == service.Failed && culprit.State == "exited" {
		ctx, cancel := context.WithTimeout(ctx, engineTimeout)
		defer cancel()
		if log, err := command.Combined(ctx, "docker", "logs", "--tail", "1", culprit.ID); err == nil && len(log) > 0 {
			worst.Detail += ": " + command.LastLine(log)
		}
	}
	return worst, nil
}

func (p *Project) judge(all []container) (worst service.Condition, culprit container) {
	for _, name := range p.parts() {
		exists := slices.ContainsFunc(all, func(c container) bool { return c.Labels[labelPart] == name })
		if !exists && !p.config.Services[name].idle() {
			return service.Condition{Phase: service.Failed, Detail: "the container " + name + " is gone"}, culprit
		}
	}
	for _, c := range all {
		if phase, text := p.phase(c); phase > worst.Phase {
			worst = service.Condition{Phase: phase, Detail: "the container " + c.Labels[labelPart] + " " + text}
			culprit = c
		}
	}
	if worst.Phase == service.Up && !slices.ContainsFunc(all, container.alive) {
		worst = service.Condition{Phase: service.Failed, Detail: "all containers have ended"}
	}
	return worst, culprit
}

func (p *Project) phase(c container) (service.Phase, string) {
	policy := c.Labels[labelRestart]
	var code int
	_, err := fmt.Sscanf(c.Status, "Exited (%d)", &code)
	switch exited := err == nil; {
	case p.stray(c):
		return service.Failed, "was made without edgeraft"
	case exited && code == 0 && policy != "always" && policy != "unless-stopped":
		return service.Up, "" // a job, such as a migration
	case exited:
		return service.Failed, "ended with exit code " + strconv.Itoa(code)
	case c.State == "paused":
		return service.Changing, "is paused"
	case c.State != "running":
		return service.Failed, "is " + c.State
	case strings.Contains(c.Status, "(unhealthy)"):
		return service.Failed, "is unhealthy"
	case strings.Contains(c.Status, "(health: starting)"):
		return service.Changing, "has not passed its health check yet"
	}
	return service.Up, ""
}
