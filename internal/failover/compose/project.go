package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// startTimeout limits the making of containers, and each start.
	startTimeout = 10 * time.Minute
	// hookTimeout stands for no limit, because a hook may migrate the data.
	hookTimeout = 365 * 24 * time.Hour
	// defaultGrace is Compose's default of stop_grace_period.
	defaultGrace = 10 * time.Second
	// A command is given up when dockerd has not answered maxSilent questions in a row.
	maxSilent = 2
)

// Project is a Compose project.
type Project struct {
	spec     service.Spec
	config   config
	resolved []byte // its text
	file     string // from which Compose reads that text
	// dockerRoot is the folder of dockerd, or "" before the first inspection.
	dockerRoot      string
	containerdStore bool // is known with dockerRoot
	signals         *signals
}

// New returns the project with a configuration from Resolve. Its methods that change containers need
// that configuration in failover.ComposeFile.
func New(spec service.Spec, resolved []byte) (*Project, error) {
	p := &Project{spec: spec, resolved: resolved, file: failover.ComposeFile(spec.Name), signals: new(signals)}
	if err := json.Unmarshal([]byte(unescape(string(resolved))), &p.config); err != nil {
		return nil, fmt.Errorf("read the Compose configuration of %s: %w", spec.Name, err)
	}
	tree, err := decodeTree(resolved)
	if err != nil {
		return nil, err
	}
	p.config.declareModeNetworks()
	p.config.unfenced.collect(tree, "", "")
	return p, nil
}

// Load returns the accepted project of a service.
func Load(spec service.Spec) (*Project, error) { return load(spec, failover.ComposeFile(spec.Name)) }

func load(spec service.Spec, file string) (*Project, error) {
	resolved, err := smallfile.Read(file, maxAcceptedBytes)
	if err != nil {
		return nil, fmt.Errorf("read the Compose configuration of %s: %w", spec.Name, err)
	}
	p, err := New(spec, resolved)
	if err != nil {
		return nil, err
	}
	p.file = file
	return p, nil
}

// Reload returns the project as it is accepted now.
func (p *Project) Reload() (next *Project, changed bool, err error) {
	accepted, err := failover.LoadAccepted(p.spec.Name)
	if err != nil {
		return nil, false, err
	}
	spec := p.spec
	spec.ComposeSum = accepted.Spec.ComposeSum
	if next, err = Load(spec); err != nil {
		return nil, false, err
	}
	next.signals = p.signals
	return next, spec.ComposeSum != p.spec.ComposeSum || !bytes.Equal(next.resolved, p.resolved), nil
}

// Spec returns the definition of the project's service.
func (p *Project) Spec() service.Spec { return p.spec }

// Name returns the name of the project in Docker.
func (p *Project) Name() string { return p.config.Name }

// Parts returns the names of the services of the project, in the sense of Compose.
func (p *Project) Parts() []string { return slices.Sorted(maps.Keys(p.config.Services)) }

// Act starts, restarts or stops the container of one of the parts of an action.
func (p *Project) Act(ctx context.Context, a reconcile.Action, c reconcile.Part) error {
	origin, err := p.originOf(c.Name)
	if err != nil {
		return err
	}
	own := origin.config.Services[c.Name]
	call := "start"
	hooks := a.Verb == reconcile.Start && !a.Bare
	switch {
	case a.Verb == reconcile.Stop:
		call = "stop"
	case strings.HasPrefix(own.NetworkMode, "service:") && p.needsNewNetwork(ctx, c.Container): // the next round starts the new container
		return origin.createAsBefore(ctx, map[string]reconcile.Image{c.Name: c.Image}, "--force-recreate")
	case hooks && origin.needsCompose(own):
		return origin.startWithHooks(ctx, c.Name)
	case c.State.Active():
		call = "restart"
	}
	if err := send(ctx, startTimeout+own.grace(), http.MethodPost, "/containers/"+c.Container+"/"+call); err != nil {
		return fmt.Errorf("%s the container %s: %w", call, c.Name, err)
	}
	return nil
}

func (p *Project) needsNewNetwork(ctx context.Context, container string) bool {
	all, _, _ := p.observe(ctx) // without an answer, the start fails
	return slices.ContainsFunc(all, func(s observation) bool { return s.ID == container && s.stranded })
}

// needsCompose reports whether Compose runs a hook at the start of a part, or may copy a secret or a config into it.
func (p *Project) needsCompose(own part) bool {
	return len(p.copiedIn(own))+len(own.PreStart)+len(own.PostStart) > 0
}

func (p *Project) startWithHooks(ctx context.Context, part string) error {
	if err := p.restoreNames(ctx); err != nil {
		return err
	}
	scale, err := p.presentScale(ctx, part)
	if err != nil {
		return err
	}
	up := []string{"up", "--no-build", "--pull", "never", "--detach", "--no-recreate", "--no-deps"}
	_, err = p.compose(ctx, hookTimeout, slices.Concat(up, scale, []string{"--", part})...)
	return err
}

// LastWords returns the last line that a container has logged, or "" for a logging driver that cannot be read.
func LastWords(ctx context.Context, container string) string {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	log, err := command.Tail(ctx, "docker", "--host", "unix://"+engineSocket, "logs", "--tail", "1", container)
	if err != nil {
		return ""
	}
	return command.LastLine(log)
}

// grace returns the time that a part gets for its stop.
func (p part) grace() time.Duration {
	grace, _ := time.ParseDuration(p.StopGrace) // 0 if it is not set
	return max(grace, defaultGrace)
}

// Stop has Compose stop the containers in the order of their dependencies.
func (p *Project) Stop(ctx context.Context) error {
	all, err := p.containers(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, container.alive) {
		return nil
	}
	limit := time.Minute
	for _, part := range p.config.Services {
		limit += part.grace()
	}
	_, err = p.compose(ctx, limit, "stop")
	return err
}

// Logs returns the last lines of each container.
func (p *Project) Logs(ctx context.Context, lines int) ([]byte, error) {
	return p.compose(ctx, time.Minute, "logs", "--timestamps", "--tail", strconv.Itoa(lines))
}
