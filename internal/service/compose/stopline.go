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

// valuedOptions has the options of docker, of Compose and of their command stop that take a value, with their short forms.
var valuedOptions = map[string]string{
	"--config": "", "--context": "-c", "--host": "-H", "--log-level": "-l", "--tlscacert": "", "--tlscert": "", "--tlskey": "",
	"--ansi": "", "--env-file": "", "--file": "-f", "--parallel": "", "--profile": "", "--progress": "",
	"--project-directory": "", "--project-name": "-p",
	"--signal": "-s", "--time": "", "--timeout": "-t",
}

// StopLine is a command line `docker stop` or `docker compose stop`.
type StopLine struct {
	process execwatch.Process
	compose bool
	// names are those of containers, or for Compose those of parts.
	names   []string
	options map[string][]string // by their long name
}

// parseStopLine returns false for each other command.
func parseStopLine(process execwatch.Process) (line StopLine, stops bool) {
	words, options := splitOptions(process.Args[1:])
	line = StopLine{process: process, compose: filepath.Base(process.Args[0]) == "docker-compose", options: options}
	if len(words) > 0 && (words[0] == "compose" || words[0] == "container") {
		line.compose = words[0] == "compose"
		words = words[1:]
	}
	pretends := options["--dry-run"] != nil || options["--help"] != nil || options["-h"] != nil
	if len(words) == 0 || words[0] != "stop" || pretends {
		return line, false
	}
	line.names = words[1:]
	return line, true
}

// splitOptions knows the forms --file X, --file=X, -f X, -f=X and -fX.
func splitOptions(args []string) (words []string, options map[string][]string) {
	options = map[string][]string{}
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			words = append(words, args[i])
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
func (l StopLine) option(name string) string {
	if values := l.options[name]; len(values) > 0 {
		return values[len(values)-1]
	}
	return ""
}

// stoppedParts returns the parts that a command line stops, unless it is edgeraft's own. all has the containers of the project.
func (p *Project) stoppedParts(line StopLine, all []container) []string {
	stops := func(part string) bool {
		return slices.ContainsFunc(all, func(c container) bool {
			return c.Labels[labelPart] == part && slices.ContainsFunc(line.names, c.isCalled)
		})
	}
	if line.compose {
		if isOurs := line.option("--file") == service.ComposeFile(p.spec.Name); isOurs || !p.isMeantBy(line) {
			return nil
		}
		stops = func(part string) bool { return len(line.names) == 0 || slices.Contains(line.names, part) }
	}
	return slices.DeleteFunc(p.Parts(), func(part string) bool { return !stops(part) })
}

// minIDLength keeps the name of another container, such as "db", from passing for the beginning of an ID.
const minIDLength = 4

func (c container) isCalled(name string) bool {
	return strings.TrimPrefix(name, "/") == c.name() || (len(name) >= minIDLength && strings.HasPrefix(c.ID, name))
}

// isMeantBy finds the project as Compose does: by its name, by its files, or in the nearest folder that has such a file.
func (p *Project) isMeantBy(line StopLine) bool {
	if name := cmp.Or(line.option("--project-name"), line.process.Getenv(nameVariable)); name != "" {
		return name == p.Name()
	}
	dir := line.process.Dir
	files := absolute(dir, strings.Join(line.options["--file"], "\n"), "\n")
	if len(files) == 0 {
		files = absolute(dir, line.process.Getenv("COMPOSE_FILE"), ":")
	}
	if len(files) > 0 {
		return slices.ContainsFunc(files, func(file string) bool { return conffile.Resolve(file) == conffile.Resolve(Sources(p.spec)[0]) })
	}
	if named := absolute(dir, line.option("--project-directory"), "\n"); len(named) > 0 {
		dir = named[0]
	}
	for ; conffile.Resolve(dir) != conffile.Resolve(Directory(p.spec)); dir = filepath.Dir(dir) {
		if _, err := Find(dir); err == nil || dir == filepath.Dir(dir) {
			return false
		}
	}
	return true
}
