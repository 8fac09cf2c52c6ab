package compose

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/execwatch"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// dockerd keeps no trace of the stop of a container that has ended. On a plain device that container would stay down, or
// would be "restarting" and so get the stop. Here it may be about to start again, under the restore of a person who
// believes it stopped. The only evidence is the command itself. An idle container under the labels of a part would get
// the stop as well, but `docker compose ps` would show that part as running, and `exec` would enter the wrong container.

const (
	// maxCommands limits those that wait for an answer of dockerd, and those that are kept for Commands.
	maxCommands = 64
	// endPoll is the pause between two looks at a command that is at work.
	endPoll = 50 * time.Millisecond
	// listenPause follows a failure, such as a lack of file descriptors.
	listenPause = 5 * time.Second
)

// programWatcher is an execwatch.Watcher.
type programWatcher interface {
	Add(path string) error
	Next() (execwatch.Process, error)
	Close() error
}

// Listener hears the commands that stop and start containers on this device. It is safe for concurrent use.
type Listener struct {
	mu       sync.Mutex
	programs programWatcher // nil while it does not listen
	failure  error          // the reason for that
	heard    []heardCommand // in the order of their beginning
}

type heardCommand struct {
	reconcile.Command
	lives func() bool
}

// Run listens until ctx ends. It calls changed at the beginning and at the end of each command for the project.
func (l *Listener) Run(ctx context.Context, project func() *Project, changed func()) {
	for typed := range l.commandsOf(ctx, func() (programWatcher, error) { return execwatch.Open() }, listenPause) {
		parts := project().concerned(ctx, typed)
		if len(parts) == 0 {
			continue
		}
		l.add(heardCommand{reconcile.Command{Wish: typed.wish, Parts: parts}, typed.process.Lives})
		changed()
		go func() {
			for typed.process.Lives() {
				if !clock.Sleep(ctx, endPoll) {
					return
				}
			}
			changed()
		}()
	}
}

func (l *Listener) add(c heardCommand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heard = append(l.heard, c)
	l.heard = l.heard[max(0, len(l.heard)-maxCommands):]
}

// Commands returns each command from its beginning until the first call after its end.
func (l *Listener) Commands() (commands []reconcile.Command) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var atWork []heardCommand
	for _, c := range l.heard {
		c.AtWork = c.lives()
		commands = append(commands, c.Command)
		if c.AtWork {
			c.Repeated = true
			atWork = append(atWork, c)
		}
	}
	l.heard = atWork
	return commands
}

func (l *Listener) commandsOf(ctx context.Context, open func() (programWatcher, error), pause time.Duration) <-chan Command {
	commands := make(chan Command, maxCommands)
	go func() {
		defer close(commands)
		for ctx.Err() == nil {
			programs, err := open()
			if err == nil {
				err = l.listen(ctx, programs, commands)
			}
			l.set(nil, err)
			clock.Sleep(ctx, pause)
		}
	}()
	return commands
}

// listen closes programs.
func (l *Listener) listen(ctx context.Context, programs programWatcher, commands chan<- Command) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = programs.Close() }) // it was only read
	l.set(programs, nil)
	_ = l.Renew() // the next call repeats it
	for {
		process, err := programs.Next()
		if err != nil {
			return err
		}
		if typed, matters := parseCommand(process); matters && typedByPerson(process, engineSocket) {
			commands <- typed
		}
	}
}

func (l *Listener) set(programs programWatcher, failure error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.programs = programs
	l.failure = failure
}

// Renew follows an upgrade of Docker's packages. It returns the reason why commands go unheard.
func (l *Listener) Renew() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.programs == nil {
		return l.failure
	}
	var failure error
	for _, program := range []string{"docker", "docker-compose"} {
		if path, err := exec.LookPath(program); err == nil {
			failure = cmp.Or(failure, l.programs.Add(path))
		}
	}
	return failure
}

// typedByPerson is false for a command of edgeraft, and for one that dockerd will refuse.
func typedByPerson(process execwatch.Process, socketPath string) bool {
	socket, err := os.Stat(socketPath)
	return err == nil && process.MayWrite(socket) && process.Parent != os.Getpid()
}

// concerned returns the parts on which a command works, and none if it is known to fail.
func (p *Project) concerned(ctx context.Context, typed Command) []string {
	if typed.elsewhere {
		return nil
	}
	var all []container
	if !typed.compose { // the command waits as well for a dockerd that starts
		listed, _ := getWithin[[]container](ctx, time.Minute, "/containers/json?all=true&"+p.filter()) // without an answer, it has failed
		all = p.described(listed)
	}
	parts := p.partsOf(typed, all)
	if len(parts) == 0 || typed.hasUnknownOption(ctx) {
		return nil
	}
	if typed.compose && p.lacksPartOf(ctx, typed) {
		return nil
	}
	return parts
}

// hasUnknownOption asks the installed program, which may be newer than edgeraft.
func (c Command) hasUnknownOption(ctx context.Context) bool {
	if len(c.unfamiliar) == 0 {
		return false
	}
	args := []string{"container", c.verb, "--help"}
	if c.compose {
		args[0] = "compose"
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	help, err := command.Output(ctx, "docker", args...)
	known := strings.Fields(strings.ReplaceAll(string(help), ",", " "))
	return err == nil && !containsAll(known, c.unfamiliar)
}

// lacksPartOf reports whether Compose refuses a command for one of its names. The accepted configuration does not tell, because
// it lacks the profiles that are not enabled. A file that root has not accepted is not read, and may have any name.
func (p *Project) lacksPartOf(ctx context.Context, typed Command) bool {
	if containsAll(p.Parts(), typed.names) || !containsAll(realPaths(Sources(p.spec)), realPaths(typed.files())) {
		return false
	}
	with, args := original(p.spec, nil, "--profile", "*", "config", "--services")
	with.Limits.Time = engineTimeout
	names, _, err := with.Run(ctx, "docker", args...)
	return err == nil && !containsAll(strings.Fields(string(names)), typed.names)
}

func containsAll(all, some []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}
