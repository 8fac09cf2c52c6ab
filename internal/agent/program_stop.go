package agent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// change runs f under mu. After an error or a panic of f, the state is unusable and the device stops.
func (a *programApp) change(e raft.Entry, f func() error) {
	err := a.admit(e.Index)
	a.mu.Lock()
	defer a.mu.Unlock()
	defer func() {
		if r := recover(); r != nil {
			a.failed = fmt.Errorf("the App panicked at index %d: %.200s; change the program so that it handles this command, and start it on all devices",
				e.Index, fmt.Sprint(r))
			a.stack = debug.Stack()
			a.replay.end = e.Index // Nobody has seen a result of this command.
		}
	}()
	a.checks.changed(e.Index)
	a.last = idOf(e)
	if err == nil {
		err = f()
	}
	if err == nil {
		err = a.checkReplay()
	}
	if err != nil {
		a.failed = fmt.Errorf("the App cannot go on at index %d: %w", e.Index, err)
	}
	a.changed.Wake()
}

// failure implements server.Config.AppFailed. Only the loop sets failed while it runs.
func (p *Program) failure() error {
	if p == nil {
		return nil
	}
	return p.app.failed
}

// runAndExplain runs the agents, and leaves the reason in a file if the App has stopped them.
func (p *Program) runAndExplain(run func() error) error {
	file := filepath.Join(p.cfg.DataDir, config.StoppedName)
	_ = os.Remove(file) // it seldom exists
	err := run()
	if err := p.app.endRun(); err != nil {
		fmt.Fprintf(p.log, "the next start may need the same build: %v\n", err)
	}
	if err == nil || p.app.failed == nil {
		return err
	}
	_, _ = p.log.Write(p.app.stack)
	return errors.Join(err, smallfile.Replace(file, []byte(p.app.failed.Error())))
}
