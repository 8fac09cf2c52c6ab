package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/sys/idle"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/raft"
)

// forwarded has the signals that the wrapper forwards to the program.
var forwarded = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2}

// program is a running program with its guard.
type program struct {
	guard    *exec.Cmd
	lifeline *os.File
	deadline bootDeadline
	ended    chan Exit // gets the result after the end of the program and all its descendants
	// terminal: the program is in the foreground of the terminal, as without the wrapper. So it can
	// read from the terminal and gets Ctrl-C itself.
	terminal bool
}

const stdin = 0

// killTimeout is the time after which descendants that survive SIGKILL are reported.
const killTimeout = 2 * time.Second

// hasTerminal reports whether this process may read from a terminal.
func hasTerminal() bool {
	group, err := unix.IoctlGetInt(stdin, unix.TIOCGPGRP)
	return err == nil && group == unix.Getpgrp()
}

// takeTerminal makes this process group that of the terminal again.
func takeTerminal() {
	signal.Ignore(syscall.SIGTTOU) // otherwise the kernel stops this background process
	defer signal.Reset(syscall.SIGTTOU)
	_ = unix.IoctlSetPointerInt(stdin, unix.TIOCSPGRP, unix.Getpgrp()) // the terminal may be closed
}

// startProgram starts the guard, which starts the program unless startBy has passed.
func (o Options) startProgram(token uint64, startBy raft.Time) (*program, error) {
	return o.startWithInput(token, startBy, os.Stdin)
}

// startWithInput is startProgram with a standard input and further variables.
func (o Options) startWithInput(token uint64, startBy raft.Time, input *os.File, env ...string) (_ *program, err error) {
	lifelineIn, lifeline, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make a pipe: %w", err)
	}
	defer lifelineIn.Close()
	defer closeAfter(&err, lifeline)
	result, resultOut, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make a pipe: %w", err)
	}
	defer resultOut.Close()
	defer closeAfter(&err, result)
	deadline, err := newBootDeadline()
	if err != nil {
		return nil, err
	}
	defer closeAfter(&err, deadline.File)
	if err := deadline.set(startBy); err != nil {
		return nil, err
	}
	p := &program{lifeline: lifeline, deadline: deadline, ended: make(chan Exit, 1), terminal: input == os.Stdin && hasTerminal()}
	address := ""
	if o.Address != nil {
		address = o.Address.String()
	}
	p.guard = &exec.Cmd{
		Path: "/proc/self/exe", Args: append([]string{guardName, strconv.FormatUint(uint64(startBy), 10), o.Agent.Socket(), address}, o.Command...),
		Env: programEnv(append(o.env(token), env...)...), Stdin: input, Stdout: os.Stdout, Stderr: os.Stderr,
		ExtraFiles:  []*os.File{lifelineIn, resultOut, deadline.File},
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Foreground: p.terminal, Ctty: stdin},
	}
	if input != os.Stdin {
		// Without a terminal, a prompt fails. In the background of one, it would stop the program and its guard.
		p.guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	}
	if err := idle.Exactly(p.guard.Start); err != nil {
		return nil, fmt.Errorf("start the guard of the program: %w", err)
	}
	if o.Running != nil {
		o.Running.guard.Store(int64(p.guard.Process.Pid))
	}
	go p.wait(result)
	return p, nil
}

// closeAfter closes a file if there is an error.
func closeAfter(err *error, f *os.File) {
	if *err != nil {
		_ = f.Close()
	}
}

// checkRights refuses a program that runs with the rights of another user, such as sudo. Without
// root's rights, edgeraft could not kill it.
func checkRights(program string, user int) error {
	path, err := exec.LookPath(program)
	if err != nil || user == 0 {
		return nil // the guard reports a missing program
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode()&os.ModeSetuid == 0 {
		return nil
	}
	return fmt.Errorf("%s gives the command rights with which edgeraft could not end it; type %s before edgeraft instead", program, program)
}

// Variables in the environment of the program.
const (
	envName  = "EDGERAFT_LOCK"
	envToken = "EDGERAFT_TOKEN"
)

func (o Options) env(token uint64) []string {
	return []string{envName + "=" + o.Name, envToken + "=" + strconv.FormatUint(token, 10)}
}

// wait returns when the program and all its descendants have ended. Usually the guard kills them.
// If the guard itself was killed, its children belong to this process, which kills them here.
func (p *program) wait(result *os.File) {
	defer result.Close()
	code := [maxResult]byte{exitSignal + byte(syscall.SIGKILL)}
	n, _ := result.Read(code[:]) // 0 bytes if the guard was killed
	endGroup(p.guard.Process.Pid)
	_ = p.guard.Wait() // always killed
	if n == 0 {
		killAll()
	}
	_ = p.lifeline.Close()
	_ = p.deadline.Close()
	if p.terminal {
		takeTerminal()
	}
	var failure error
	if n > resultText && code[resultCode] == 0 {
		failure = errors.New(string(code[resultText:n]))
	} else if n > resultText {
		failure = StartError(code[resultText:n])
	}
	p.ended <- Exit{
		Code: int(code[resultCode]), Err: failure, GotSIGTERM: code[resultSIGTERM] != 0,
		Final: p.terminal && code[resultCode] == exitSignal+byte(syscall.SIGINT),
	}
}

// killAll kills all descendants, and waits for their end without a limit, because the lock must not
// be freed before. Without CAP_KILL even root cannot signal the process of another user.
func killAll() {
	report := time.AfterFunc(killTimeout, func() {
		fmt.Fprintf(os.Stderr, "edgeraft lock: cannot kill the processes %v, and keeps the lock until they end; end them with: sudo kill -9 PID\n",
			proctree.Descendants(os.Getpid()))
	})
	defer report.Stop()
	proctree.KillDescendants(context.Background())
}

// endGroup waits for the end of a child that leads a process group. Then it kills the rest of the
// group. The caller must reap the child afterwards. Until then the kernel does not reuse the number
// of the group.
func endGroup(leader int) {
	var info unix.Siginfo
	for unix.Waitid(unix.P_PID, leader, &info, unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	_ = unix.Kill(-leader, unix.SIGKILL) // there may be no other process
}

// reapGroup reaps the processes that endGroup has killed. They are children of this process if
// their parent has ended (proctree.AdoptOrphans).
func reapGroup(leader int) {
	for {
		if _, err := unix.Wait4(-leader, nil, 0, nil); err != nil && !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// Allow tells the guard until when the program may run. With 0 the guard kills it at once.
func (p *program) Allow(until raft.Time) {
	if until == 0 || p.deadline.set(until) != nil {
		_ = p.lifeline.Close() // it may be closed already
	}
}

// Silence implements Process.
func (p *program) Silence(patience time.Duration) error {
	return silence.ResetAtClose(func() []int { return proctree.QuickDescendantsOfChild(os.Getpid(), p.guard.Process.Pid) }, patience)
}

// Signal sends a signal to all processes of the group.
func (p *program) Signal(s syscall.Signal) { _ = unix.Kill(-p.guard.Process.Pid, s) }

// Ended implements Process.
func (p *program) Ended() <-chan Exit { return p.ended }

// Progress implements Process. A plain program is up as soon as it is started.
func (p *program) Progress() <-chan Progress {
	up := make(chan Progress, 1)
	up <- Progress{Up: true}
	return up
}
