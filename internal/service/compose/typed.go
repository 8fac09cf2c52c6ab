package compose

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/conffile"
	"github.com/edgeraft/edgeraft/internal/sys/execwatch"
)

// valuedOptions has the options of docker, of Compose and of these commands that take a value, with their short forms.
var valuedOptions = map[string]string{
	"--config": "", "--context": "-c", "--host": "-H", "--log-level": "-l", "--tlscacert": "", "--tlscert": "", "--tlskey": "",
	"--ansi": "", "--env-file": "", "--file": "-f", "--parallel": "", "--profile": "", "--progress": "",
	"--project-directory": "", "--project-name": "-p",
	"--rmi": "", "--signal": "-s", "--time": "", "--timeout": "-t",
}

// Command is a command line that stops or starts containers.
type Command struct {
	process execwatch.Process
	compose bool
	verb    string
	// names are those of containers, or for Compose those of parts.
	names   []string
	options map[string][]string // by their long name
}

func (c Command) stops() bool {
	switch {
	case c.verb == "rm" && c.compose:
		return c.has("--stop", "-s")
	case c.verb == "rm":
		return c.has("--force", "-f")
	}
	return c.verb == "stop" || c.verb == "down"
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
	return c, c.stops() || c.verb == "start" || c.verb == "restart"
}

// splitOptions knows the forms --file X, --file=X, -f X, -f=X and -fX.
func splitOptions(args []string) (words []string, options map[string][]string) {
	options = map[string][]string{}
	for i := 0; i < len(args); i++ {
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
		for _, c := range all {
			if slices.ContainsFunc(typed.names, c.isCalled) {
				parts = append(parts, c.Labels[labelPart])
			}
		}
	case typed.option("--file") == service.ComposeFile(p.spec.Name) || !p.isMeantBy(typed):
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
	files := absolute(dir, strings.Join(typed.options["--file"], "\n"), "\n")
	if len(files) == 0 {
		files = absolute(dir, typed.process.Getenv("COMPOSE_FILE"), ":")
	}
	if fromInput := typed.option("--file") == "-"; len(files) > 0 && !fromInput {
		return slices.ContainsFunc(files, func(file string) bool { return conffile.Resolve(file) == conffile.Resolve(Sources(p.spec)[0]) })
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
