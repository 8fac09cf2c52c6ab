package compose

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// minDelay is the least pause before the restart of a container. dockerd tells only after the end of a
// container that `docker stop` was the cause.
const minDelay = time.Second

const (
	waitsForUp    = service.WaitsFor + "docker compose up -d`"
	waitsForStart = "was stopped, and " + service.WaitsFor + "docker start`"
)

// observation has all that decides the phase of a container.
type observation struct {
	container
	details details
	history eventHistory
	// settings has the labels of its part in the accepted configuration, which a container made by hand lacks.
	settings map[string]string
	// stopTyped is the time at which a person has stopped its part, or zero (stops.go).
	stopTyped time.Time
	// asked is true if a person's command starts its part, or has done so.
	asked bool
}

func (s observation) exited() bool { return s.details.State.Status == "exited" }

// stopping reports whether a container has got its stop signal. dockerd calls it running until it has ended.
func (s observation) stopping() bool {
	name := strings.TrimPrefix(strings.ToUpper(cmp.Or(s.details.Config.StopSignal, "TERM")), "SIG")
	return s.history.signal == name || s.history.signal == strconv.Itoa(int(unix.SignalNum("SIG"+name)))
}

func (s observation) policy() service.RestartPolicy { return policyOf(s.settings) }

// policyOf reads the labels in which confine keeps the user's settings.
func policyOf(settings map[string]string) service.RestartPolicy {
	policy := settings[labelRestart]
	delay, _ := time.ParseDuration(settings[labelRestartDelay]) // 0 if it is not set
	return service.RestartPolicy{
		Restarts: policy != "" && policy != "no", Always: policy == "always" || policy == "unless-stopped", AtBoot: policy == "always",
		Delay: max(delay, minDelay),
	}
}

// Conditions implements service.Resource.
func (p *Project) Conditions(ctx context.Context) ([]service.Condition, error) {
	settled := p.events.stops.settled()
	all, err := p.observe(ctx)
	if errors.Is(err, errRefused) { // a container may have been stopped and half removed since the list was made
		all, err = p.observe(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if s.details.State.Pid != 0 {
			p.events.stops.noteStart(settled, s.Labels[labelPart])
		}
	}
	return p.judge(all), nil
}

// RefusedStart implements service.Resource. A container cannot start in the frozen slice.
func (p *Project) RefusedStart(ctx context.Context) (last time.Time) {
	all, _ := p.observe(ctx) // it returns none after an error
	for _, s := range all {
		if at := s.details.refusedAt(); at.After(last) {
			last = at
		}
	}
	return last
}

// refusedAt reads the time from a file that dockerd writes for each start, because it tells only that of a success.
func (d details) refusedAt() time.Time {
	info, err := os.Stat(d.HostnamePath)
	if d.State.Error == "" || err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (p *Project) observe(ctx context.Context) ([]observation, error) {
	containers, err := p.containers(ctx)
	if err != nil {
		return nil, err
	}
	var all []observation
	for _, c := range containers {
		d, err := c.details(ctx)
		if errors.Is(err, errNotFound) {
			continue // it was removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		part := c.Labels[labelPart]
		all = append(all, observation{c, d, p.events.of(c.ID), p.config.Services[part].Labels, p.events.stops.of(part), p.events.wasAsked(part)})
	}
	return all, nil
}

func (p *Project) judge(all []observation) (conditions []service.Condition) {
	onlyJobs := true
	for _, s := range all {
		phase, words := p.phase(s)
		restart := func(ctx context.Context) error { return p.restartWithGuests(ctx, s.container, all) }
		if s.isPostponed() {
			phase, words = p.postponedPhase(s, all)
			restart = func(ctx context.Context) error { return p.startPostponed(ctx, s.container) }
		}
		if s.details.State.Pid != 0 || p.sawEnd(s) { // a job that is made anew or removed is still a job
			p.events.noteDone(s.Labels[labelPart], phase == service.Done)
		}
		onlyJobs = onlyJobs && phase == service.Done
		conditions = append(conditions, service.Condition{
			Part: s.ID, Phase: phase, Detail: "the container " + s.Labels[labelPart] + " " + words,
			Clean: s.exited() && s.details.State.ExitCode == 0, Policy: s.policy(), ByHand: p.stray(s.container) && !s.history.daemon,
			Restart: restart, LastWords: s.container.lastWords,
		})
	}
	for _, name := range p.Parts() {
		exists := slices.ContainsFunc(all, func(s observation) bool { return s.Labels[labelPart] == name })
		if exists || p.config.Services[name].idle() || p.awaited(name) || p.events.wasDone(name) {
			continue
		}
		onlyJobs = false
		conditions = append(conditions, service.Condition{
			Part: name, Phase: service.Removed, Detail: "the container " + name + " was removed, and " + waitsForUp,
		})
	}
	if onlyJobs {
		return []service.Condition{{Part: p.config.Name, Phase: service.Failed, Detail: "all containers have ended"}}
	}
	return conditions
}

// phase also returns the words that follow the name of the container.
func (p *Project) phase(s observation) (service.Phase, string) {
	state := s.details.State
	switch {
	case state.Status == "created" && !p.stray(s.container) && p.events.wasDone(s.Labels[labelPart]):
		return service.Done, ""
	case state.Status == "created" || state.Status == "removing" || state.Status == "dead": // dead: half removed
		return service.Removed, waitsForUp
	case s.exited() && s.history.leftOut: // `docker start` would give it the image from before the person's change
		return service.Suspended, waitsForUp
	case s.exited() && s.history.stopped:
		return service.Suspended, waitsForStart
	case s.exited() && state.ExitCode == 0 && p.isJob(s):
		return service.Done, ""
	case s.exited() && (p.stray(s.container) || s.asked) && p.awaited(s.Labels[labelPart]) && !s.policy().Restarts: // half a migration may not bear another
		return service.Aborted, waitsForUp + ", and has ended with exit code " + strconv.Itoa(state.ExitCode)
	case s.stoppedAfterEnd():
		return service.Suspended, waitsForStart
	case s.exited():
		return service.Ended, "ended with exit code " + strconv.Itoa(state.ExitCode)
	case state.Status == "paused" || state.Status == "restarting":
		return service.Changing, "is " + state.Status
	case state.Status != "running":
		return service.Failed, "is " + state.Status
	case s.stopping(): // it may fail its checks while it saves
		return service.Changing, "is stopping"
	case state.Health.Status == "unhealthy":
		return service.Unhealthy, "is unhealthy"
	case state.Health.Status == "starting":
		return service.Changing, "has not passed its health check yet"
	}
	return service.Up, ""
}

// isJob reports whether a container that has ended with success has done its work, as a migration does.
func (p *Project) isJob(s observation) bool {
	policy := s.settings[labelRestart]
	state := s.details.State
	serves := len(s.details.HostConfig.PortBindings) > 0 || state.Health.Status != ""
	switch {
	case p.awaited(s.Labels[labelPart]):
		return true
	case policy == "always" || policy == "unless-stopped" || serves || s.history.signalled:
		return false
	case !s.stopTyped.IsZero() && !p.sawEnd(s):
		return p.events.wasDone(s.Labels[labelPart])
	case policy != "": // the user has chosen "no" or "on-failure"
		return true
	}
	return !s.history.daemon && state.FinishedAt.Sub(state.StartedAt) < service.JobTime
}

// sawEnd is false for a container whose events are unknown. A server that was stopped may then look like a job.
func (p *Project) sawEnd(s observation) bool {
	return s.exited() && !s.details.State.FinishedAt.Before(p.events.began())
}

// awaited reports whether another part starts only after this one has ended.
func (p *Project) awaited(name string) bool {
	for _, other := range p.config.Services {
		if other.DependsOn[name].Condition == "service_completed_successfully" {
			return true
		}
	}
	return false
}

// lastWords returns "" for a logging driver that cannot be read.
func (c container) lastWords(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	log, err := command.Tail(ctx, "docker", "--host", "unix://"+engineSocket, "logs", "--tail", "1", c.ID)
	if err != nil {
		return ""
	}
	return command.LastLine(log)
}
