package compose

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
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

// launch returns how the project of a service is started.
func launch(spec service.Spec) api.ComposeProject {
	if spec.Project == nil {
		return api.ComposeProject{}
	}
	return *spec.Project
}

// Sources returns the Compose files of a service, in order.
func Sources(spec service.Spec) []string {
	if files := launch(spec).Files; len(files) > 0 {
		return files
	}
	return defaultSources(spec.Compose)
}

// defaultSources returns a Compose file, and the override file that a plain `docker compose up` would add.
func defaultSources(file string) []string {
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

// Directory returns the folder from which the relative paths of a project start.
func Directory(spec service.Spec) string {
	return cmp.Or(launch(spec).Directory, filepath.Dir(Sources(spec)[0]))
}

// Sum returns the checksum by which devices compare their Compose files, and the way to start them. It
// leaves out .env, which may differ on purpose, and the kind of line ends.
func Sum(spec service.Spec) (string, error) {
	sum := sha256.New()
	for _, source := range Sources(spec) {
		text, err := smallfile.Read(source, maxConfigBytes)
		if errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("read the Compose file, which each device needs at the same path: %w", err)
		}
		if err != nil {
			return "", fmt.Errorf("read the Compose file: %w", err)
		}
		sum.Write(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
	}
	if spec.Project != nil { // stored definitions have this part in their sums
		text, _ := json.Marshal(spec.Project) // texts always encode
		sum.Write(text)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16]), nil
}

// Options returns the options with which a person runs Compose on the project in its Directory.
func Options(spec service.Spec) []string {
	l := launch(spec)
	if len(l.Files) == 0 && !slices.Contains(defaultNames, filepath.Base(spec.Compose)) {
		l.Files = []string{filepath.Base(spec.Compose)}
	}
	return options(l)
}

func options(l api.ComposeProject) (words []string) {
	option := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				words = append(words, name, value)
			}
		}
	}
	option("--project-name", l.Name)
	option("--project-directory", l.Directory)
	option("--file", l.Files...)
	option("--env-file", l.EnvFiles...)
	option("--profile", l.Profiles...)
	return words
}

// composeFileVariable matches the line of .env that replaces the default files.
var composeFileVariable = lazy.Regexp(`(?m)^\s*(?:export\s+)?COMPOSE_FILE\s*=\s*["']?([^"'#\r\n]+)`)

// filesOfEnv returns the files that .env names, if the given file is among them or is the default one.
func filesOfEnv(file string) []string {
	dir := filepath.Dir(file)
	text, _ := smallfile.Read(filepath.Join(dir, ".env"), maxConfigBytes) // most projects have none
	line := composeFileVariable().FindSubmatch(text)
	if line == nil {
		return nil
	}
	files := absolute(dir, strings.TrimSpace(string(line[1])), ":")
	if slices.Contains(files, file) || slices.Contains(defaultNames, filepath.Base(file)) {
		return files
	}
	return nil
}

// absolute returns the paths of a list, whose relative ones start at dir.
func absolute(dir, list, separator string) (paths []string) {
	for path := range strings.SplitSeq(list, separator) {
		if filepath.IsAbs(path) {
			paths = append(paths, filepath.Clean(path))
		} else if path != "" {
			paths = append(paths, filepath.Join(dir, path))
		}
	}
	return paths
}

// CommandLine returns the command line with which the owner of the project runs Compose on it.
func CommandLine(spec service.Spec, args string) string {
	words := append([]string{"docker", "compose"}, Options(spec)...)
	line := "cd " + format.Word(Directory(spec)) + " && "
	if spec.Project == nil || spec.Project.Home == "" {
		return line + "sudo " + format.Words(words) + " " + args
	}
	return line + format.Words(words) + " " + args + "   (as " + spec.Project.User + ")"
}
