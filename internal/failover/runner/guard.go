package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/failover/vip"
	"github.com/edgeraft/edgeraft/internal/sys/executable"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/raft"
)

// guardName is the first argument of a guard.
const guardName = "edgeraft-lock-guard"

// The other arguments of a guard. The program follows them.
const (
	argStartBy = 1 + iota // time until which the program may start
	argSocket             // socket of the agent
	argAddress            // floating address, or ""
	argProgram
)

// File descriptors of a guard.
const (
	lifelineFD = 3 // a pipe that the wrapper closes by its death, or to have the program killed
	resultFD   = 4 // the guard sends its result
	deadlineFD = 5 // a timer that the wrapper sets, so that a renewal does not wake the guard
)

// The places in a guard's result.
const (
	resultCode    = iota // the exit code of the program
	resultSIGTERM        // 1 if the guard has got SIGTERM
	resultText           // why the program did not start; after the code 0, why its job has failed
)

// maxResult is the size of the guard's result. It is below PIPE_BUF, so one read gets all.
const maxResult = 512

// StartError is the reason why the guard could not start the program.
type StartError string

func (e StartError) Error() string { return string(e) }

// Exit codes of shells and env(1).
const (
	exitNotExecutable = 126
	exitNotFound      = 127
	exitSignal        = 128 // plus the number of the signal that ended the program
)

// IsGuard reports whether a process with these arguments is a guard. Its main function must call
// only Guard.
func IsGuard(args []string) bool { return len(args) > argProgram && args[0] == guardName }

// Guard is the main function of the guard process. The guard leads the process group of the
// program. It ends by killing this group, including itself.
func Guard(args []string) {
	// The kernel kills the program when the thread that started it ends.
	runtime.LockOSThread()
	unix.CloseOnExec(lifelineFD)
	unix.CloseOnExec(resultFD)
	unix.CloseOnExec(deadlineFD)
	// Signals for the program go to the whole group. The guard must not ignore them, because the
	// program would inherit that.
	signal.Notify(make(chan os.Signal, 1), forwarded...)
	sigterm := make(chan os.Signal, 1)
	signal.Notify(sigterm, syscall.SIGTERM)
	proctree.AdoptOrphans()
	code, alone, err := guard(args)
	signal.Stop(sigterm) // This waits for a signal that is on its way to the channel.
	reported := err != nil && code < exitSignal
	if err != nil && (!reported || !guardsJob()) { // a Worker prints what the guard reports
		fmt.Fprintf(os.Stderr, "edgeraft lock: %v\n", err)
	}
	result := []byte{resultCode: byte(code), resultSIGTERM: byte(len(sigterm))}
	if reported {
		result = append(result, err.Error()...)
	}
	go keepLock(args[argSocket])
	_ = silence.ResetAtClose(func() []int { return proctree.QuickDescendants(os.Getpid()) }, silence.BeforeKill) // the wrapper reports such errors
	killAll()
	if _, err := os.NewFile(resultFD, "result").Write(result[:min(len(result), maxResult)]); err != nil || alone {
		release(args[argSocket], args[argAddress]) // the wrapper is dead or hangs
	}
	_ = unix.Kill(0, unix.SIGKILL)
}

// keepLock renews the lock until the guard ends. A process may survive SIGKILL when the wrapper is
// already dead.
func keepLock(socket string) {
	token, err := strconv.ParseUint(os.Getenv(envToken), 10, 64)
	if err != nil {
		return
	}
	agent := client.New(socket)
	for range time.Tick(retryAfter) {
		ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
		_, _ = agent.RenewLock(ctx, os.Getenv(envName), token) // the next attempt may succeed
		cancel()
	}
}

// release removes the address and frees the lock, in place of the wrapper. After an error, the
// kernel removes the address in time, and the lock is free after the TTL.
func release(socket, address string) {
	if address != "" && vip.Remove(address) != nil {
		return
	}
	token, err := strconv.ParseUint(os.Getenv(envToken), 10, 64)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	_ = client.New(socket).ReleaseLock(ctx, os.Getenv(envName), token)
}

// guard runs the program until it ends or must end, and returns its exit code. alone is true if the
// wrapper did not end the program in time.
func guard(args []string) (code int, alone bool, err error) {
	const killed = exitSignal + int(syscall.SIGKILL)
	startBy, err := strconv.ParseUint(args[argStartBy], 10, 64)
	if err != nil {
		return exitNotExecutable, false, fmt.Errorf("read the deadline: %w", err)
	}
	if now() >= raft.Time(startBy) {
		return killed, false, nil
	}
	var program *exec.Cmd
	err = executable.Start(args[argProgram:], func(path string, argv []string) error {
		program = &exec.Cmd{
			Path: path, Args: argv, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
			SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL},
		}
		return program.Start()
	})
	if err != nil {
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			return exitNotFound, false, err
		}
		return exitNotExecutable, false, err
	}
	ended := make(chan Exit, 1)
	go func() {
		exit := Exit{Code: awaitProgram(program.Process.Pid)}
		if exit.Code == 0 && guardsJob() {
			exit.Err = awaitLeftovers()
		}
		ended <- exit
	}()
	over := make(chan bool, 1)
	go func() { over <- awaitDeadline() }()
	select {
	case exit := <-ended:
		return exit.Code, false, exit.Err
	case expired := <-over:
		return killed, expired, nil
	}
}

// awaitDeadline returns when the program must end. expired is false if the wrapper is dead, or asks for the end.
func awaitDeadline() (expired bool) {
	watched := []unix.PollFd{{Fd: lifelineFD, Events: unix.POLLIN}, {Fd: deadlineFD, Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(watched, -1); !errors.Is(err, unix.EINTR) {
			return watched[0].Revents == 0 && watched[1].Revents != 0
		}
	}
}

// awaitProgram returns the exit code of the program in the form of a shell. It also reaps orphans
// (proctree.AdoptOrphans).
func awaitProgram(program int) (code int) {
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, unix.EINTR) || err == nil && pid != program:
			continue
		case err != nil:
			return exitSignal
		}
		return exitCode(status)
	}
}

func exitCode(status unix.WaitStatus) int {
	if status.Signaled() {
		return exitSignal + int(status.Signal())
	}
	return status.ExitStatus()
}
