package compose

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// otherDaemon is the name by which a person accepts that `docker` talks to another dockerd than edgeraft does.
const otherDaemon = "docker-context"

// CheckDaemon refuses a project that may run on another dockerd, such as a rootless one. edgeraft would start a
// second copy beside it.
func CheckDaemon(ctx context.Context, spec service.Spec) error {
	if service.Meant(spec, otherDaemon) {
		return nil
	}
	if err := checkEndpoint(ctx, command.With{}, "DOCKER_HOST or the Docker context"); err != nil {
		return err
	}
	all, _ := composeContainers(ctx) // a device with rootless Docker may have no other
	if slices.ContainsFunc(all, func(c container) bool { return c.alive() && c.madeFrom(spec.Compose) }) {
		return nil
	}
	for _, owner := range owners(spec.Compose) { // sudo hides their contexts
		if err := checkEndpoint(ctx, asUser(owner), "the Docker context of "+owner.Username); err != nil {
			return err
		}
	}
	return nil
}

// asUser keeps root from acting on a user's configuration of Docker.
func asUser(u *user.User) command.With {
	uid, _ := strconv.ParseUint(u.Uid, 10, 32) // both are numbers on Linux
	gid, _ := strconv.ParseUint(u.Gid, 10, 32)
	return command.With{
		Dir: "/", Env: []string{"HOME=" + u.HomeDir, "DOCKER_CONFIG=" + u.HomeDir + "/.docker"},
		User: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)},
	}
}

// checkEndpoint asks docker where it would connect. It does not connect.
func checkEndpoint(ctx context.Context, with command.With, source string) error {
	with.Limits.Time = maxResolveTime
	// A docker that is missing, or whose context is broken, reaches no other dockerd.
	output, _, _ := with.Run(ctx, "docker", "context", "inspect", "--format", "{{.Endpoints.docker.Host}}")
	endpoint := strings.TrimSpace(string(output))
	if endpoint == "" || isEngine(endpoint) {
		return ctx.Err()
	}
	return fmt.Errorf("%s points to %s, and edgeraft can fence only the containers of the dockerd at %s. Move the project to that one; "+
		"if it runs on no other, add: --accept %s", source, format.Printable(endpoint), engineSocket, otherDaemon)
}

// endpoint returns where a command connects, or "" for a context that does not exist. It follows docker's order of
// precedence, because a question to docker would take as long as the command itself.
func (c Command) endpoint() string {
	host := cmp.Or(c.option("--host"), c.process.Getenv("DOCKER_HOST"))
	name := c.option("--context")
	if name == "" && host == "" {
		var settings struct{ CurrentContext string }
		c.readSettings("config.json", &settings)
		name = cmp.Or(c.process.Getenv("DOCKER_CONTEXT"), settings.CurrentContext)
	}
	if name == "" || name == "default" {
		if host == "" || host == "unix://" {
			return "unix://" + engineSocket
		}
		return host
	}
	var meta struct {
		Endpoints struct{ Docker struct{ Host string } }
	}
	c.readSettings(fmt.Sprintf("contexts/meta/%x/meta.json", sha256.Sum256([]byte(name))), &meta)
	return meta.Endpoints.Docker.Host
}

// readSettings reads a file of the user's configuration of docker. Like docker, it goes on without one that is broken.
func (c Command) readSettings(file string, value any) {
	home := c.process.Getenv("HOME")
	if home == "" {
		if owner, err := user.LookupId(strconv.Itoa(c.process.User)); err == nil {
			home = owner.HomeDir
		}
	}
	dir := cmp.Or(c.option("--config"), c.process.Getenv("DOCKER_CONFIG"), home+"/.docker")
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(c.process.Dir, dir)
	}
	text, _ := smallfile.Read(filepath.Join(dir, file), maxConfigBytes)
	_ = json.Unmarshal(text, value)
}

func isEngine(endpoint string) bool {
	path, local := strings.CutPrefix(endpoint, "unix://")
	return local && conffile.Resolve(path) == conffile.Resolve(engineSocket)
}
