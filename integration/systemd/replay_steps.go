package systemd

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

// player takes one service through its history.
type player struct {
	NamedHistory
	site *replay
	// The simulator's results, by the number of steps that have begun. A holder is an index of machines.
	states  []partsim.States
	holders []int

	machines   []*Machine
	home       *Machine // the last holder
	begun      int
	before     map[string]program // on the home, when the step began or has settled
	transcript []string
	err        error
	removed    bool
}

// newPlayer takes the index of the first home. A device adds one service at a time, so the homes should differ.
func newPlayer(r *replay, h NamedHistory, home int) *player {
	if slices.ContainsFunc(h.Steps, func(s partsim.Step) bool { return s.Verb == "failover" }) {
		home = 0 // to share that fault
	}
	first := partsim.States{}
	for _, part := range h.Setup.Parts {
		if first[part.Name] = "1"; part.Job {
			first[part.Name] = partsim.Down
		}
	}
	model := partsim.Run(h.History, partsim.Options{})
	if model.Err != nil {
		r.T.Fatalf("%s fails in the simulator: %v", h.Name, model.Err)
	}
	return &player{
		NamedHistory: h, site: r, machines: slices.Concat(r.Machines[home:], r.Machines[:home]), home: r.Machines[home],
		states: slices.Insert(model.States, 0, first), holders: slices.Insert(model.Holders, 0, 0),
	}
}

func (p *player) step() partsim.Step   { return p.Steps[p.begun-1] }
func (p *player) over() bool           { return p.err != nil || p.begun == len(p.Steps) }
func (p *player) standbys() []*Machine { return Without(p.machines, p.home) }

// moves reports whether the present step gives the service a new holder in the simulator.
func (p *player) moves() bool { return p.holders[p.begun] != p.holders[max(0, p.begun-1)] }

// advance plays up to the next fault of the site, or to the end.
func (p *player) advance() {
	if p.begun == 0 {
		p.try(p.install)
	}
	p.try(p.settle)
	for !p.over() && siteFaults[p.Steps[p.begun].Verb] == nil {
		p.beginStep()
		p.try(p.take)
		p.try(p.settle)
	}
	if p.over() && !p.site.cut {
		p.err = errors.Join(p.err, p.remove())
		p.removed = true
	}
}

// try does nothing after the first difference.
func (p *player) try(do func() error) {
	if p.err != nil {
		return
	}
	if err := do(); err != nil {
		journal, _ := p.home.Shell("cat " + p.runFile("parts.json") + "; journalctl --no-hostname --lines 40 --unit edgeraft-service@" + p.Name)
		p.err = fmt.Errorf("step %d: %w\n%v\n%s\n%s", p.begun, err, p.History, strings.Join(p.transcript, "\n"), journal)
	}
}

func (p *player) record(what any) {
	p.transcript = append(p.transcript, fmt.Sprint(time.Now().Format(time.TimeOnly), " ", what))
}

func (p *player) beginStep() {
	p.try(p.checkRest)
	p.begun++
	p.record(p.step())
}

// exclusive matches the commands that reload systemd, and one that such a reload for another history would delay.
var exclusive = regexp.MustCompile(`service (add|remove)|restart edgeraft-service@`)

// shell runs a command line in the folder of the service, which is $name.
func (p *player) shell(line string, machines ...*Machine) error {
	errs := make([]error, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		all.Go(func() {
			if exclusive.MatchString(line) {
				p.site.changing[m.Number-1].Lock()
				defer p.site.changing[m.Number-1].Unlock()
			}
			_, errs[i] = m.Shell("name=" + p.Name + "; cd /srv/$name 2>/dev/null; " + line)
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// stepLines has the steps that are not typed as they are written. ARG is the argument.
var stepLines = map[string]string{
	"docker compose run --rm --no-deps": "docker compose run --rm --no-deps --env ONE_OFF=1 ARG",
	"docker system prune -af":           "docker system prune -af --filter label=history=$name",

	"api start":          "curl -fsS --unix-socket /run/docker.sock -X POST http://localhost/containers/$name-ARG-1/start",
	"api stop":           "curl -fsS --unix-socket /run/docker.sock -X POST http://localhost/containers/$name-ARG-1/stop",
	"version":            "echo ARG >latest; ! grep -q TAG compose.yaml || echo TAG=ARG >.env",
	"fetch":              "edgeraft service add $name --fetch",
	"edit":               "echo edited >>data/file",
	"break":              "touch /var/log/$name/ARG.broken",
	"repair":             "rm -f /var/log/$name/ARG.broken",
	"crash":              `pkill -KILL --full "^/bin/busybox sh /part . $name ARG "`,
	"restart supervisor": "systemctl restart edgeraft-service@$name",
	"kill supervisor":    SignalMain + "KILL edgeraft-service@$name",
}

// commandLine returns "" for a step that is only simulated.
func (p *player) commandLine(step partsim.Step) string {
	typed := func(name func(part string) string) string {
		words := []string{step.Verb}
		for _, part := range step.Args {
			words = append(words, name(part))
		}
		return strings.Join(words, " ")
	}
	switch verb := step.Verb; {
	case stepLines[verb] != "":
		return strings.ReplaceAll(stepLines[verb], "ARG", strings.Join(step.Args, " "))
	case verb == "edgeraft service move" && p.moves():
		return verb + " $name " + p.machines[p.holders[p.begun]].Name()
	case strings.HasPrefix(verb, "edgeraft service "):
		return verb + " $name"
	case strings.HasPrefix(verb, "docker compose "):
		return typed(strings.Clone)
	case strings.HasPrefix(verb, "docker "):
		return typed(p.container)
	case strings.HasPrefix(verb, "systemctl "):
		return typed(p.unit)
	}
	return ""
}

// take types the present step. A command may fail, as it may in the simulator.
func (p *player) take() error {
	step := p.step()
	line := p.commandLine(step)
	if line == "" || step.After != 0 {
		return errors.New("only the simulator can take this step")
	}
	on := []*Machine{p.home}
	switch step.Verb {
	case "fetch":
		on = p.standbys()
	case "docker system prune -af":
		p.site.pruning.Lock()
		defer p.site.pruning.Unlock()
	case "kill supervisor":
		return p.killSupervisor(line)
	}
	if err := p.shell(line, on...); err != nil {
		p.record(err)
	}
	return nil
}

func (p *player) killSupervisor(line string) error {
	show := "systemctl show --value --property InvocationID edgeraft-service@" + p.Name
	old, err := p.home.Shell(show + " && name=" + p.Name + " && " + line)
	if err != nil {
		return err
	}
	return poll(func() error {
		return p.shell(show+" | grep -v "+old+" && systemctl is-active edgeraft-service@$name", p.home)
	})
}
