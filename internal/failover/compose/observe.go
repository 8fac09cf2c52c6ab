package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// observation has all that decides the state of a container.
type observation struct {
	container
	details  details
	stranded bool   // see isStranded
	stopped  bool   // by `docker stop`, since its start
	signal   string // the number of the last one that dockerd has sent it since then
}

// signals keeps observation.signal by the start of its container, because a slow stop may outlast dockerd's log.
type signals = atomic.Pointer[map[string]string]

// observe returns the containers of the parts, the newest first, and those of `docker compose run` that have started.
func (p *Project) observe(ctx context.Context) (all []observation, oneOffs []container, err error) {
	listed, err := get[[]container](ctx, "/containers/json?all=true&"+p.wideFilter())
	if err != nil {
		return nil, nil, err
	}
	for _, c := range p.described(listed) {
		if c.oneOff() {
			if c.State != "created" {
				oneOffs = append(oneOffs, c)
			}
			continue
		}
		d, err := c.details(ctx)
		if errors.Is(err, errNotFound) {
			continue // it was removed meanwhile
		}
		if err != nil {
			return nil, nil, err
		}
		all = append(all, observation{container: c, details: d})
	}
	log, err := p.pastEvents(ctx)
	if err != nil {
		return nil, nil, err
	}
	p.addEvents(all, log)
	for i, s := range all {
		all[i].stranded = p.isStranded(s, all)
	}
	return all, p.described(recentOneOffs(oneOffs, log)), nil
}

// isStranded reports whether a container is tied to the network of one that has been replaced. Compose makes all
// containers before it starts one, so once the new one runs, it has left this one behind.
func (p *Project) isStranded(s observation, all []observation) bool {
	host, shares := strings.CutPrefix(p.config.Services[s.Labels[labelPart]].NetworkMode, "service:")
	tie, tied := strings.CutPrefix(s.details.HostConfig.NetworkMode, "container:")
	if !shares || !tied {
		return false
	}
	hosts := replicasOf(host, all)
	return slices.ContainsFunc(hosts, observation.alive) && !slices.ContainsFunc(all, func(other observation) bool { return other.isCalled(tie) })
}

func (p *Project) addEvents(all []observation, log []event) {
	sent := map[string]string{}
	before := *cmp.Or(p.signals.Load(), &sent)
	for i := range all {
		s := &all[i]
		for _, e := range log {
			if e.Actor.ID == s.ID {
				s.take(e)
			}
		}
		s.signal = cmp.Or(s.signal, before[s.start()])
		sent[s.start()] = s.signal
	}
	p.signals.Store(&sent)
}

func (s *observation) take(e event) {
	switch e.Action {
	case "start":
		s.stopped = false
		s.signal = ""
	case "kill":
		s.signal = e.Actor.Attributes["signal"]
	case "stop":
		s.stopped = true
	}
}

// recentOneOffs returns those that run or are in the log. `docker compose run --rm` leaves nothing else behind.
func recentOneOffs(listed []container, log []event) []container {
	recent := map[string]container{}
	for _, e := range log {
		if c := e.container(); e.Action == "start" && c.oneOff() {
			recent[c.ID] = c
		}
	}
	for _, c := range listed {
		if _, logged := recent[c.ID]; logged || c.alive() {
			recent[c.ID] = c
		}
	}
	maps.DeleteFunc(recent, func(_ string, c container) bool { return c.Labels[labelHook] != "" }) // a hook may have any image
	return slices.SortedFunc(maps.Values(recent), func(a, b container) int { return cmp.Compare(a.ID, b.ID) })
}

// start names the last start by its time, which is only compared for equality. dockerd tells only that of a success,
// but it writes a file for each attempt.
func (s observation) start() string {
	if info, err := os.Stat(s.details.HostnamePath); err == nil && s.details.State.Error != "" {
		return fmt.Sprint("refused ", info.ModTime().UnixNano())
	}
	if s.details.State.StartedAt.IsZero() {
		return ""
	}
	return fmt.Sprint(s.details.State.StartedAt.UnixNano())
}

// state also returns the words that follow the name of the container.
func (s observation) state() (reconcile.State, string) {
	state := s.details.State
	switch state.Status {
	case "running":
		return s.health()
	case "paused", "restarting":
		return reconcile.Changing, "is " + state.Status
	}
	switch {
	case state.Error != "":
		return reconcile.Refused, "did not start"
	case state.Status == "created":
		return reconcile.Created, "has not been started"
	case s.stopped || state.Status != "exited": // it is half removed
		return reconcile.Stopped, "was stopped"
	}
	return reconcile.Ended, "ended with exit code " + strconv.Itoa(state.ExitCode)
}

func (s observation) health() (reconcile.State, string) {
	switch {
	case s.stopping(): // it may fail its checks while it saves
		return reconcile.Changing, "is stopping"
	case s.stranded:
		return reconcile.Stranded, "has lost its network"
	case s.details.State.Health.Status == "unhealthy":
		return reconcile.Unhealthy, "is unhealthy"
	case s.details.State.Health.Status == "starting":
		return reconcile.Changing, "has not passed its health check yet"
	}
	return reconcile.Up, ""
}

// stopping reports whether a container has got its stop signal. dockerd calls it running until it has ended.
func (s observation) stopping() bool {
	return s.signal == strconv.Itoa(signalNumber(cmp.Or(s.details.Config.StopSignal, "TERM")))
}

// signalNumber knows the names that dockerd knows.
func signalNumber(name string) int {
	name = strings.TrimPrefix(strings.ToUpper(name), "SIG")
	for prefix, base := range map[string]int{"": 0, "RTMIN": 34, "RTMAX": 64} {
		if offset, err := strconv.Atoi(cmp.Or(strings.TrimPrefix(name, prefix), "0")); err == nil && strings.HasPrefix(name, prefix) {
			return base + offset
		}
	}
	return int(unix.SignalNum("SIG" + name))
}

// The exit codes after SIGKILL, and after a power cut.
const (
	codeKilled = 137
	codeLost   = 255
)

func (s observation) exit() reconcile.Exit {
	switch code := s.details.State.ExitCode; {
	case code == codeKilled, code == codeLost, s.stopping():
		return reconcile.Killed
	case code == 0:
		return reconcile.Success
	}
	return reconcile.Failure
}
