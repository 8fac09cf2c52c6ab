// Package compose runs an unchanged Compose project as a resource of a service.
//
// `docker compose config` resolves the user's files. The accepted copy of its output differs in three
// settings of each container: it lives in the slice of the service, Docker never restarts it, and it has
// a label. Containers are stopped, not removed, so they keep their anonymous volumes.
package compose

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const maxConfigBytes = 1 << 20

// Labels of containers.
const (
	labelProject = "com.docker.compose.project"
	labelPart    = "com.docker.compose.service"
	labelOneOff  = "com.docker.compose.oneoff"
	labelService = "edgeraft.service"
	labelRestart = "edgeraft.restart" // the user's restart policy
)

// defaultNames are the files that Compose finds by itself, in its order.
var defaultNames = []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}

// Find returns the absolute path of a Compose file. path may also be its folder.
func Find(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	for _, name := range append([]string{""}, defaultNames...) {
		if file := filepath.Join(path, name); isFile(file) {
			return file, nil
		}
	}
	return "", fmt.Errorf("there is no Compose file at %s", path)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// sources returns a Compose file, and the override file that a plain `docker compose up` would add.
func sources(file string) []string {
	if !slices.Contains(defaultNames, filepath.Base(file)) {
		return []string{file}
	}
	for _, name := range defaultNames {
		if override := filepath.Join(filepath.Dir(file), strings.Replace(name, ".", ".override.", 1)); isFile(override) {
			return []string{file, override}
		}
	}
	return []string{file}
}

// Sum returns the checksum by which devices compare their Compose files. It leaves out .env, which may
// differ on purpose, and the kind of line ends.
func Sum(file string) (string, error) {
	sum := sha256.New()
	for _, source := range sources(file) {
		text, err := smallfile.Read(source, maxConfigBytes)
		if err != nil {
			return "", fmt.Errorf("read the Compose file: %w", err)
		}
		sum.Write(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16]), nil
}

// original runs Compose on the user's files.
func original(ctx context.Context, file string, args ...string) ([]byte, error) {
	words := []string{"compose"}
	for _, source := range sources(file) {
		words = append(words, "--file", source)
	}
	return command.Output(ctx, "docker", append(words, args...)...)
}

// Resolve returns the configuration that root accepts for a service. It may contain secrets.
func Resolve(ctx context.Context, spec service.Spec) ([]byte, error) {
	resolved, err := original(ctx, spec.Compose, "config", "--format", "json")
	if err == nil {
		return confine(resolved, spec.Name)
	}
	if errors.Is(err, exec.ErrNotFound) {
		return nil, errors.New("--compose needs Docker, which is not installed")
	}
	if _, missing := command.Output(ctx, "docker", "compose", "version"); missing != nil {
		return nil, errors.New("--compose needs the command `docker compose` (Compose 2 or later), which is not installed")
	}
	return nil, fmt.Errorf("read %s: %w", spec.Compose, err)
}

// config has the parts of a resolved configuration that this package reads.
type config struct {
	Name     string
	Services map[string]part
	Volumes  map[string]volume
	Networks map[string]object
}

// part is a service in the sense of Compose.
type part struct {
	Image     string
	Labels    map[string]string
	DependsOn map[string]struct{ Condition string } `json:"depends_on"`
	StopGrace string                                `json:"stop_grace_period"`
	Devices   []device
	Scale     *int
	Deploy    struct{ Replicas *int }
	Volumes   []struct {
		Type, Source, Target string
		ReadOnly             bool `json:"read_only"`
	}
}

// idle reports whether a part is to have no container.
func (p part) idle() bool {
	return (p.Scale != nil && *p.Scale == 0) || (p.Deploy.Replicas != nil && *p.Deploy.Replicas == 0)
}

// device is the path of a device file on the host.
type device string

// UnmarshalJSON reads both forms that versions of Compose print: "HOST:CONTAINER", and an object.
func (d *device) UnmarshalJSON(b []byte) error {
	var long struct{ Source string }
	if json.Unmarshal(b, &long) != nil {
		var short string
		if err := json.Unmarshal(b, &short); err != nil {
			return err
		}
		long.Source, _, _ = strings.Cut(short, ":")
	}
	*d = device(long.Source)
	return nil
}
