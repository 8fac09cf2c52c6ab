package lab

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// outputDelay is how long a test waits for more output after a process has ended.
const outputDelay = 2 * time.Second

// Command describes a command to run.
type Command struct {
	// Name identifies the process in logs and failures.
	Name string
	// Args is the program and its arguments.
	Args []string
	// Env is added to the environment of the test. Variables that begin with EDGERAFT_ are removed
	// from the environment first.
	Env []string
	// Stdout receives a copy of the standard output. It may be nil.
	Stdout io.Writer
	// Memory is the group in which the process runs. It may be nil.
	Memory *Memory
}

// Process is a running program. Its methods may be called from any goroutine that may use t.
type Process struct {
	t    testing.TB
	name string
	cmd  *exec.Cmd
	log  *tail
	done chan struct{} // closed after the end of the process
	err  error         // the result of Wait; valid after done is closed
}

// Start runs a command on device i. The process is killed at the end of the test. If the test
// failed, the end of the output is logged.
func (n *Network) Start(i int, c Command) *Process {
	n.t.Helper()
	// The command ip replaces itself by the program, so the program receives the signals.
	enter := []string{"ip", "netns", "exec", n.Namespace(i)}
	if c.Memory != nil { // ip mounts another /sys, which would hide the limit from the program
		enter = []string{"nsenter", "--net=/run/netns/" + n.Namespace(i)}
	}
	c.Args = append(enter, c.Args...)
	return Start(n.t, c)
}

// Start runs a command on the test machine. Otherwise it equals Network.Start.
func Start(t testing.TB, c Command) *Process {
	t.Helper()
	if c.Memory != nil {
		c.Args = c.Memory.command(c.Args)
	}
	p := &Process{t: t, name: c.Name, log: &tail{}, done: make(chan struct{})}
	p.cmd = exec.Command(c.Args[0], c.Args[1:]...)
	p.cmd.Env = append(withoutSettings(os.Environ()), c.Env...)
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	if c.Stdout != nil {
		p.cmd.Stdout = io.MultiWriter(p.log, c.Stdout)
	}
	// The kernel kills the process when the thread that started it ends, as it does when the test dies.
	// So no goroutine of a test may end while it is locked to its thread.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	// A child process may hold the output open. It must not block the test.
	p.cmd.WaitDelay = outputDelay
	if err := p.cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", c.Name, err)
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("-- %s (process %d) ended with: %v; the end of its output:\n%s", p.name, p.cmd.Process.Pid, p.err, p.log)
		}
	})
	return p
}

func withoutSettings(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, "EDGERAFT_") })
}

// Kill ends the process with SIGKILL and waits for its end.
func (p *Process) Kill() {
	p.t.Helper()
	p.signal(syscall.SIGKILL)
	<-p.done
}

// Abort ends the process with SIGABRT, on which some runtimes print their stacks.
func (p *Process) Abort() {
	p.t.Helper()
	p.signal(syscall.SIGABRT)
	<-p.done
}

// Pause stops the process with SIGSTOP. A machine that hangs has the same effect.
func (p *Process) Pause() { p.t.Helper(); p.signal(syscall.SIGSTOP) }

// Resume continues a paused process.
func (p *Process) Resume() { p.t.Helper(); p.signal(syscall.SIGCONT) }

// Terminate ends the process with SIGTERM. It fails the test unless the process exits in time with
// code 0.
func (p *Process) Terminate(within time.Duration) {
	p.t.Helper()
	p.signal(syscall.SIGTERM)
	if err := p.Wait(within); err != nil {
		p.t.Errorf("%s after SIGTERM: %v", p.name, err)
	}
}

func (p *Process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Errorf("send %v to %s: %v", s, p.name, err)
	}
}

// Running reports whether the process is still running.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Wait waits for the end of the process. It returns nil for exit code 0, and an *exec.ExitError for
// other codes.
func (p *Process) Wait(within time.Duration) error {
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-p.done:
		return p.err
	case <-timer.C:
		return fmt.Errorf("%s did not end within %v", p.name, within)
	}
}

// PID returns the ID of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Log returns the end of the output of the process.
func (p *Process) Log() string { return p.log.String() }
