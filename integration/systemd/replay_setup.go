package systemd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

// partProgram behaves as partsim.Part describes. Each part keeps a pipe open, so that its user sees it end.
const partProgram = `version=$1 service=$2 part=$3 job=$4 uses=$5
run() { /bin/busybox "$@" & wait $!; }
note() { echo "$1" >>$part.log; }
fail() { note failed; exit 1; }
[ -z "$ONE_OFF" ] || exec /bin/busybox sleep 2
trap '! $job; exit $?' TERM
cd /var/log/$service
note started-$version
exec 3<>$part.pipe
run sleep 0.7
[ ! -e $part.broken ] || fail
if $job; then run sleep 1.3; note done; exit 0; fi
if [ -n "$uses" ]; then
	exec 4<>$uses.pipe 5<$uses.pipe 4>&-
	until read -t 0 <&5; do note ready; read line <&5; note orphaned; run sleep 0.7; done
	fail
fi
: >/dev/shm/ready
note ready
run sleep 99999
`

var conditions = map[reconcile.Milestone]string{
	reconcile.Started: "service_started", reconcile.Healthy: "service_healthy", reconcile.Completed: "service_completed_successfully",
}

func (p *player) unit(part string) string      { return p.Name + "-" + part + ".service" }
func (p *player) container(part string) string { return p.Name + "-" + part + "-1" }

func (p *player) arguments(part partsim.Part) string {
	return fmt.Sprintf("%s %s %t %s", p.Name, part.Name, part.Job, part.Uses)
}

func (p *player) unitFile(part partsim.Part) string {
	text := "[Unit]\n"
	for _, link := range [][2]string{{"Requires", part.Requires}, {"PartOf", part.PartOf}, {"Wants", part.Wants}} {
		if link[1] != "" {
			text += fmt.Sprintf("%s=%s\nAfter=%[2]s\n", link[0], p.unit(link[1]))
		}
	}
	return text + fmt.Sprintf("[Service]\nExecStart=/bin/busybox sh /part 1 %s\nRestart=%s\n", p.arguments(part), cmp.Or(part.Restart, "no"))
}

func (p *player) composeFile() string {
	lines := []string{"services:"}
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	tags := map[string]string{"app": "${TAG}"}
	if p.Setup.Latest {
		tags["app"] = "latest"
	}
	for _, part := range p.Setup.Parts {
		add("  %s:", part.Name)
		add("    image: %s/%s/%s:%s", registryAddress, p.Name, part.Image, cmp.Or(tags[part.Image], "1"))
		add("    command: %s", p.arguments(part))
		add("    network_mode: none")
		add("    volumes: [./data:/data, /var/log/%s:/var/log/%[1]s]", p.Name)
		if part.Restart != "" {
			add("    restart: %s", part.Restart)
		}
		if part.Checked {
			add("    healthcheck: {test: [CMD, /bin/busybox, test, -e, /dev/shm/ready], start_period: 1h, start_interval: 1s, interval: 30s}")
		}
		if len(part.DependsOn) > 0 {
			add("    depends_on:")
		}
		for _, need := range part.DependsOn {
			add("      %s: {condition: %s}", need.Name, conditions[need.Until])
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// install adds the service on all machines, and first on its home.
func (p *player) install() error {
	script := "set -e; mkdir -p /srv/$name/data /var/log/$name; cd /srv/$name\n"
	write := func(path, text string) { script += fmt.Sprintf("cat >%s <<'END'\n%sEND\n", path, text) }
	options := " --data /srv/$name/data"
	for _, part := range p.Setup.Parts {
		script += "mkfifo /var/log/$name/" + part.Name + ".pipe\n"
		if p.Setup.Units {
			write("/etc/systemd/system/"+p.unit(part.Name), p.unitFile(part))
			options += " --unit " + p.unit(part.Name)
		}
	}
	add := "edgeraft service add $name"
	if !p.Setup.Units {
		write("compose.yaml", p.composeFile())
		script += "echo TAG=1 >.env; echo 1 >latest; docker compose pull --quiet\n"
		options += " --compose ."
		add += " --allow-fetch"
	}
	if !p.Waits {
		options += " --on-stop move"
	}
	if !p.Freeze {
		options += " --freeze=false"
	}
	if err := p.shell(script+"echo first >data/file; "+add+options, p.home); err != nil {
		return err
	}
	return p.shell(script+add, p.standbys()...)
}

// remove takes the home last, so that the service does not move.
func (p *player) remove() error {
	const line = "edgeraft service remove $name --yes"
	errs := []error{p.shell(line, p.standbys()...), p.shell(line, p.home)}
	if !p.Setup.Units {
		errs = append(errs, p.shell("docker ps -aq --filter label=history=$name | xargs -r docker rm -f", p.machines...))
	}
	return errors.Join(errs...)
}
