package compose

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	"github.com/edgeraft/edgeraft/internal/sys/execwatch"
)

// dockerd keeps no trace of the stop of a container that has ended. On a plain device that container would stay down, or
// would be "restarting" and so get the stop. Here it may be about to start again, under the restore of a person who
// believes it stopped. The only evidence is the command itself. An idle container under the labels of a part would get
// the stop as well, but `docker compose ps` would show that part as running, and `exec` would enter the wrong container.

// maxCommands limits those that wait for an answer of dockerd.
const maxCommands = 64

// Listener hears the commands that stop and start containers on this device.
type Listener struct{ programs *execwatch.Watcher }

// Listen returns a Listener that the caller must close.
func Listen() (Listener, error) {
	programs, err := execwatch.Open()
	if err != nil {
		return Listener{}, fmt.Errorf("listen for docker stop: %w", err)
	}
	l := Listener{programs}
	l.Renew()
	return l, nil
}

// Renew follows an upgrade of Docker's packages.
func (l Listener) Renew() {
	for _, program := range []string{"docker", "docker-compose"} {
		if path, err := exec.LookPath(program); err == nil {
			_ = l.programs.Add(path) // the next call repeats it
		}
	}
}

// Close ends the channel of Commands.
func (l Listener) Close() error { return l.programs.Close() }

// Commands returns those of people who may use Docker.
func (l Listener) Commands() <-chan Command {
	commands := make(chan Command, maxCommands)
	go func() {
		defer close(commands)
		for {
			process, err := l.programs.Next()
			if err != nil {
				return
			}
			if typed, matters := parseCommand(process); matters && process.Parent != os.Getpid() && mayUseDocker(process) {
				commands <- typed
			}
		}
	}()
	return commands
}

func mayUseDocker(process execwatch.Process) bool {
	socket, err := os.Stat(engineSocket)
	return err == nil && process.MayWrite(socket)
}

// Note reports whether a command concerns this project.
func (p *Project) Note(ctx context.Context, typed Command) bool {
	var all []container
	if !typed.compose { // the command waits as well for a dockerd that starts
		listed, _ := getWithin[[]container](ctx, stopTime, "/containers/json?all=true&"+p.filter()) // without an answer, it has failed
		all = p.described(listed)
	}
	parts := p.partsOf(typed, all)
	if typed.stops() {
		p.NoteStop(typed.process.Seen, parts...)
	} else {
		p.events.stops.noteStart(typed.process.Seen, parts...)
	}
	return len(parts) > 0
}
