package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// unsetVariable matches the warning of Compose, in both forms of its log.
var unsetVariable = lazy.Regexp(`The \\?"(\w+)\\?" variable is not set`)

// Limits of Compose while it reads the user's files. Their size says little about the work, because aliases,
// variables and includes multiply it.
const (
	maxComposeMiB       = 192 // a project that resolves to 1 MiB needs about 70
	maxResolveProcessor = 20 * time.Second
	maxResolveTime      = time.Minute
)

// original returns how docker runs Compose on the user's files, with the variables of their owner. extra, if
// not nil, is a further file.
func original(spec service.Spec, extra []byte, args ...string) (command.With, []string) {
	l := launch(spec)
	l.Files = Sources(spec)
	if extra != nil {
		l.Files = append(slices.Clone(l.Files), "-")
	}
	rootHome := "/root"
	if root, err := user.LookupId("0"); err == nil {
		rootHome = root.HomeDir
	}
	with := command.With{Dir: Directory(spec), Stdin: extra, Env: []string{
		"PWD=" + Directory(spec), "HOME=" + cmp.Or(l.Home, rootHome), "USER=" + cmp.Or(l.User, "root"),
		// Root must not run the plugins in the home of the owner.
		"DOCKER_CONFIG=" + cmp.Or(os.Getenv("DOCKER_CONFIG"), rootHome+"/.docker"),
		"COMPOSE_REMOVE_ORPHANS=false",
	}}
	with.Limits.MemoryMiB = maxComposeMiB
	return with, slices.Concat([]string{"--host", "unix://" + engineSocket, "compose"}, options(l), args)
}

// resolution is the result of `docker compose config`.
type resolution struct {
	*Project
	text  []byte
	unset []string // variables
}

func resolve(ctx context.Context, spec service.Spec, extra []byte) (r resolution, err error) {
	if _, err := Sum(spec); err != nil { // it checks the kind and the size of each file
		return r, err
	}
	with, args := original(spec, extra, "config", "--format", "json")
	with.Limits.Processor = maxResolveProcessor
	with.Limits.Time = maxResolveTime
	var warnings []byte
	r.text, warnings, err = with.Run(ctx, "docker", args...)
	if command.Exceeded(err) {
		return r, fmt.Errorf("resolve %s: %w; check its YAML aliases, its variables and the files that it names", spec.Compose, err)
	}
	if err != nil {
		// Compose quotes the line of an env file that it cannot read.
		return r, cmp.Or[error](missingDocker(ctx), failover.QuotedError{Failure: "Compose cannot read " + spec.Compose, Quote: err.Error()})
	}
	for _, match := range unsetVariable().FindAllSubmatch(warnings, -1) {
		r.unset = append(r.unset, string(match[1]))
	}
	slices.Sort(r.unset)
	r.unset = slices.Compact(r.unset)
	r.Project, err = New(spec, r.text)
	return r, err
}

// missingDocker explains the failure of a call, if Docker or Compose is not installed. Once ctx has
// ended it cannot know, and returns the error of ctx.
func missingDocker(ctx context.Context) error {
	switch _, err := command.Output(ctx, "docker", "compose", "version"); {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("--compose needs Docker, which is not installed")
	case err != nil:
		return errors.New("--compose needs the command `docker compose` (Compose 2 or later), which is not installed")
	}
	return nil
}

// Resolve returns the configuration that root accepts for a service. It may contain secrets.
func Resolve(ctx context.Context, spec service.Spec) ([]byte, error) {
	resolved, _, err := ResolveWithParents(ctx, spec)
	return resolved, err
}

// ResolveWithParents also returns each cgroup_parent that the configuration replaces, by the name of its part.
func ResolveWithParents(ctx context.Context, spec service.Spec) ([]byte, map[string]string, error) {
	r, err := resolve(ctx, spec, nil)
	if err != nil {
		return nil, nil, err
	}
	if extra := r.config.askForValues(); extra != nil {
		if r, err = resolve(ctx, spec, extra); err != nil {
			return nil, nil, err
		}
	}
	if len(r.unset) > 0 {
		return nil, nil, fmt.Errorf("%s uses variables that are not set: %s. The variables of your shell do not count; write each into %s, "+
			"as %s= if it is to be empty", spec.Compose, strings.Join(r.unset, ", "), envFile(spec), r.unset[0])
	}
	explicit, err := spellOut(ctx, r.text)
	if err != nil {
		return nil, nil, err
	}
	resolved, err := confine(explicit, spec.Name)
	if len(resolved) > maxAcceptedBytes {
		return nil, nil, fmt.Errorf("with edgeraft's labels, %s resolves to more than %d MiB, which is the limit; split the project", spec.Compose, maxAcceptedBytes>>20)
	}
	return resolved, r.config.ownParents(), err
}

func envFile(spec service.Spec) string {
	return cmp.Or(append(slices.Clone(launch(spec).EnvFiles), Directory(spec)+"/.env")...)
}

// askForValues returns a Compose file that makes the values of secrets and configs from variables a part
// of the configuration, or nil. Compose reads those variables only at the start, which ignores .env.
func (c config) askForValues() []byte {
	file := map[string]any{}
	for kind, all := range map[string]map[string]provided{"secrets": c.Secrets, "configs": c.Configs} {
		for key, one := range all {
			if one.Environment != "" {
				section(section(section(file, kind), key), "labels")[labelValue] = "${" + one.Environment + "}"
			}
		}
	}
	if len(file) == 0 {
		return nil
	}
	text, _ := json.Marshal(file) // texts always encode
	return text
}

// variables returns the variables that Compose needs at the start.
func (c config) variables() (all []string) {
	for _, kind := range []map[string]provided{c.Secrets, c.Configs} {
		for _, one := range kind {
			if value, ok := one.Labels[labelValue]; ok {
				all = append(all, one.Environment+"="+value)
			}
		}
	}
	return all
}
