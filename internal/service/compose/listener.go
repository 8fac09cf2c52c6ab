package compose

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/execwatch"
)

// dockerd keeps no trace of the stop of a container that has ended. On a plain device that container would stay down, or
// would be "restarting" and so get the stop. Here it may be about to start again, under the restore of a person who
// believes it stopped. The only evidence is the command itself. An idle container under the labels of a part would get
// the stop as well, but `docker compose ps` would show that part as running, and `exec` would enter the wrong container.

const (
	// maxCommands limits those that wait for an answer of dockerd.
	maxCommands = 64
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
}

// Commands returns those of people who may use Docker, until ctx ends.
func (l *Listener) Commands(ctx context.Context) <-chan Command {
	return l.commandsOf(ctx, func() (programWatcher, error) { return execwatch.Open() }, listenPause)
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
		p.events.noteAsked(true, parts...)
		p.events.stops.noteStart(typed.process.Seen, parts...)
	}
	return len(parts) > 0
}
