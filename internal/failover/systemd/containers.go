package systemd

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// maxScriptBytes is the size of the largest start script that is searched.
const maxScriptBytes = 256 << 10

var (
	// docker matches commands that make a daemon start containers outside of the unit.
	docker = lazy.Regexp(`(^|[/\s"';&|(])(docker|docker-compose|nerdctl|podman-compose)"?\s(.*\s)?(run|up|start|restart)\b|\bdocker[ -]compose\s(.*\s)?"?\$\{?[@*1]`)
	// mentionsDocker also matches a command that a script puts together from variables.
	mentionsDocker = lazy.Regexp(`(^|[/\s"';&|(=])(docker|docker-compose|nerdctl|podman-compose)["'\s]`)
	podman         = lazy.Regexp(`(^|[/\s"';&|(])podman\s(.*\s)?(run|start|play)\s`)
	// inCgroup matches the flags with which Podman keeps a container in the control group of the unit.
	inCgroup = lazy.Regexp(`\s--cgroups[= ](split|disabled)\s`)
)

// ErrEscapes is the refusal of a unit whose containers a kill of its slice would miss.
var ErrEscapes = errors.New("it starts containers, which would run on after it; disable it, and type: sudo edgeraft service add NAME --compose FILE")

// lines returns a command, and the lines of the scripts that it names, without comments.
func (c execCommand) lines() (all []string) {
	text := strings.Join(c.Args, " ") + "\n"
	for _, path := range append(strings.Fields(text), c.Path) {
		if !filepath.IsAbs(path) || fspath.Within(path, "/dev") { // to open a serial port may reset its stick
			continue
		}
		script, err := smallfile.Read(path, maxScriptBytes)
		if err == nil && (bytes.HasPrefix(script, []byte("#!")) || strings.HasSuffix(path, ".sh")) {
			text += strings.ReplaceAll(string(script), "\\\n", " ") + "\n"
		}
	}
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			all = append(all, line)
		}
	}
	return all
}

// checkContainers looks for containers in a command, and in the scripts that it names.
func checkContainers(c execCommand) error {
	for _, line := range c.lines() {
		switch {
		case StartsContainers(line):
			return ErrEscapes
		case podman().MatchString(line) && !inCgroup().MatchString(line):
			return errors.New("its container would run on after it; add --cgroups=split to podman run")
		}
	}
	return nil
}

// StartsContainers reports whether a command line makes a daemon start containers.
func StartsContainers(line string) bool { return docker().MatchString(line) }

// ContainerStart returns the line of a person's command, or of a script that it names, that starts containers, or "".
func ContainerStart(args []string) string {
	command := execCommand{Args: slices.Clone(args)}
	if found, err := exec.LookPath(args[0]); err == nil {
		command.Path, _ = filepath.Abs(found) // without a working directory, no relative path works
	}
	for i, arg := range args {
		if info, err := os.Stat(arg); err == nil && info.Mode().IsRegular() {
			command.Args[i], _ = filepath.Abs(arg)
		}
	}
	for _, line := range command.lines() {
		if StartsContainers(line) {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// ComposeStarter returns an enabled unit below a root folder that starts the Compose project in a folder, or "".
func ComposeStarter(root failover.Root, dir string) string {
	links, _ := filepath.Glob(root.Path(service.UnitDir + "/*.target.wants/*.service")) // the pattern is valid
	names := regexp.MustCompile(`[=\s"']-?` + regexp.QuoteMeta(dir) + `([/\s"';]|$)`)
	for _, link := range links {
		var namesDir, starts bool
		for line := range strings.Lines(enabledText(root, link)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			if strings.HasPrefix(key, "ExecStart") {
				command := execCommand{Args: []string{strings.TrimLeft(value, " -@+!:")}}
				starts = starts || checkContainers(command) != nil
				namesDir = namesDir || slices.ContainsFunc(command.lines(), names.MatchString)
			} else if !strings.HasPrefix(key, "#") {
				namesDir = namesDir || names.MatchString(line)
			}
		}
		if namesDir && starts {
			return filepath.Base(link)
		}
	}
	return ""
}

// enabledText returns the file and the drop-ins of an enabled unit, with its instance in place of the specifiers.
func enabledText(root failover.Root, link string) string {
	name := filepath.Base(link)
	dropIns, _ := filepath.Glob(root.Path(service.UnitDir + "/" + name + ".d/*.conf")) // an odd name has none
	var all string
	for _, path := range append([]string{link}, dropIns...) {
		text, _ := smallfile.Read(path, maxScriptBytes) // a link may lead nowhere
		all += string(text) + "\n"
	}
	_, instance, _ := strings.Cut(strings.TrimSuffix(name, ".service"), "@")
	unescaped := strings.NewReplacer("-", "/", `\x2d`, "-").Replace(instance)
	return strings.NewReplacer("\\\n", " ", "%i", instance, "%I", unescaped, "%f", "/"+unescaped).Replace(all)
}
