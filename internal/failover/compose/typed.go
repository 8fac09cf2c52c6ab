package compose

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/execwatch"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// valuedOptions has the options of docker, of Compose and of these commands that take a value, with their short forms.
var valuedOptions = map[string]string{
	"--config": "", "--context": "-c", "--host": "-H", "--log-level": "-l", "--tlscacert": "", "--tlscert": "", "--tlskey": "",
	"--ansi": "", "--env-file": "", "--file": "-f", "--parallel": "", "--profile": "", "--progress": "",
	"--project-directory": "", "--project-name": "-p",
	"--rmi": "", "--signal": "-s", "--time": "", "--timeout": "-t",
}

// familiarOptions has the usual ones without a value, so that no question to docker delays their commands.
var familiarOptions = []string{"--force", "-f", "--stop", "-s", "--volumes", "-v", "--remove-orphans", "--no-deps"}

// Command is a command line that stops or starts containers.
type Command struct {
	process execwatch.Process
	compose bool
	verb    string
	// names are those of containers, or for Compose those of parts.
	names      []string
	options    map[string][]string // by their long name
	wish       reconcile.Wish
	unfamiliar []string // options of the verb
	elsewhere  bool     // it is for another dockerd
}

func (c Command) has(options ...string) bool {
	return slices.ContainsFunc(options, func(name string) bool { return c.options[name] != nil })
}

// parseCommand returns false for each other command. `up` is among those, because it may pull images for a long time,
// and its containers tell of it.
func parseCommand(process execwatch.Process) (c Command, matters bool) {
	words, options := splitOptions(process.Args[1:])
	c = Command{process: process, compose: filepath.Base(process.Args[0]) == "docker-compose", options: options}
	if len(words) > 0 && (words[0] == "compose" || words[0] == "container") {
		c.compose = words[0] == "compose"
		words = words[1:]
	}
	if len(words) == 0 || c.has("--dry-run", "--help", "-h") {
		return c, false
	}
	c.verb = words[0]
	c.names = words[1:]
	_, ofVerb := splitOptions(process.Args[slices.Index(process.Args, c.verb):])
	for name := range ofVerb {
		if !strings.HasPrefix(name, "--") {
			name = name[:min(len(name), len("-x"))] // more letters or a value may follow
		}
		if _, valued := valuedOptions[name]; !valued && !slices.Contains(familiarOptions, name) {
			c.unfamiliar = append(c.unfamiliar, name)
		}
	}
	c.wish, matters = wishOfVerb[c.verb]
	if c.verb == "rm" {
		matters = c.has("--force", "-f", "--stop", "-s")
	}
	c.elsewhere = matters && !isEngine(c.endpoint()) // now, because the next command may change the context
	return c, matters
}

var wishOfVerb = map[string]reconcile.Wish{
	"start": reconcile.WishStart, "restart": reconcile.WishStart, "stop": reconcile.WishStop,
	"down": reconcile.WishRemove, "rm": reconcile.WishRemove,
}

// splitOptions knows the forms --file X, --file=X, -f X, -f=X and -fX.
func splitOptions(args []string) (words []string, options map[string][]string) {
	options = map[string][]string{}
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			return append(words, args[i+1:]...), options
		}
		if !strings.HasPrefix(args[i], "-") {
			words = append(words, args[i])
			continue
		}
		if slices.Contains(words, "rm") && !strings.HasPrefix(args[i], "--") { // its -s and -f take no value, and may be joined
			for _, letter := range args[i][1:] {
				options["-"+string(letter)] = []string{""}
			}
			continue
		}
		name, value, hasValue := strings.Cut(longForm(args[i]), "=")
		if _, valued := valuedOptions[name]; valued && !hasValue && i+1 < len(args) {
			i++
			value = args[i]
		}
		options[name] = append(options[name], value)
	}
	return words, options
}

func longForm(option string) string {
	for long, short := range valuedOptions {
		if option == short {
			return long
		}
		if value, found := strings.CutPrefix(option, short); found && short != "" {
			return long + "=" + strings.TrimPrefix(value, "=")
		}
	}
	return option
}

// option returns the last value of an option, or "".
func (c Command) option(name string) string {
	if values := c.options[name]; len(values) > 0 {
		return values[len(values)-1]
	}
	return ""
}

// partsOf returns the parts that a command concerns, unless it is edgeraft's own. all has the containers of the project.
func (p *Project) partsOf(typed Command, all []container) (parts []string) {
	switch {
	case !typed.compose:
		return p.keysOf(typed.names, all)
	case typed.option("--file") == failover.ComposeFile(p.spec.Name) || !p.isMeantBy(typed):
		return nil
	case len(typed.names) == 0:
		return p.Parts()
	case typed.verb == "start":
		parts = p.withDependencies(typed.names...)
	default:
		parts = typed.names
	}
	return slices.DeleteFunc(p.Parts(), func(name string) bool { return !slices.Contains(parts, name) })
}

// keysOf returns the keys that Look gives to the containers with these names.
func (p *Project) keysOf(names []string, all []container) (keys []string) {
	var seen []observation
	for _, c := range all {
		seen = append(seen, observation{container: c})
	}
	for _, part := range p.Parts() {
		for i, s := range replicasOf(part, seen) {
			if slices.ContainsFunc(names, s.isCalled) {
				keys = append(keys, replicaKey(part, i))
			}
		}
	}
	return keys
}

func replicaKey(part string, index int) string {
	if index == 0 {
		return part
	}
	return fmt.Sprintf("%s#%d", part, index+1)
}

func (p *Project) withDependencies(parts ...string) []string {
	parts = slices.Clone(parts)
	for i := 0; i < len(parts); i++ {
		for name := range p.config.Services[parts[i]].DependsOn {
			if !slices.Contains(parts, name) {
				parts = append(parts, name)
			}
		}
	}
	return parts
}

// files returns the Compose files that a command names.
func (c Command) files() []string {
	if c.has("--file") {
		return absolute(c.process.Dir, strings.Join(c.options["--file"], "\n"), "\n")
	}
	return absolute(c.process.Dir, c.process.Getenv("COMPOSE_FILE"), ":")
}

func realPaths(files []string) (paths []string) {
	for _, file := range files {
		paths = append(paths, conffile.Resolve(file))
	}
	return paths
}

// minIDLength keeps the name of another container, such as "db", from passing for the beginning of an ID.
const minIDLength = 4

func (c container) isCalled(name string) bool {
	return strings.TrimPrefix(name, "/") == c.name() || (len(name) >= minIDLength && strings.HasPrefix(c.ID, name))
}

// isMeantBy finds the project as Compose does: by its name, by its files, or in the nearest folder that has such a file.
func (p *Project) isMeantBy(typed Command) bool {
	if name := cmp.Or(typed.option("--project-name"), typed.process.Getenv(nameVariable)); name != "" {
		return name == p.Name()
	}
	dir := typed.process.Dir
	files := typed.files()
	if fromInput := typed.option("--file") == "-"; len(files) > 0 && !fromInput {
		return slices.Contains(realPaths(files), conffile.Resolve(Sources(p.spec)[0]))
	}
	if named := absolute(dir, typed.option("--project-directory"), "\n"); len(named) > 0 {
		dir = named[0]
	}
	for ; conffile.Resolve(dir) != conffile.Resolve(Directory(p.spec)); dir = filepath.Dir(dir) {
		if _, err := Find(dir); err == nil || dir == filepath.Dir(dir) {
			return false
		}
	}
	return true
}
