// Package command runs a helper program, such as docker or journalctl, within limits. Output that is
// parsed comes from Output or Run, which never cut it. Output that is only shown comes from Tail.
package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Output runs a program and returns its standard output. An error has the last line of its standard error.
// When ctx ends, the program is killed with its children.
func Output(ctx context.Context, name string, args ...string) ([]byte, error) {
	stdout, _, err := With{}.Run(ctx, name, args...)
	return stdout, err
}

// Tail runs a program that may print any amount, and returns the last MiB of both outputs together.
func Tail(ctx context.Context, name string, args ...string) ([]byte, error) {
	return With{}.Tail(ctx, name, args...)
}

// With has the surroundings of a program.
type With struct {
	Env    []string // added to the variables of this process
	Dir    string
	Stdin  []byte
	User   *syscall.Credential // nil for that of this process
	Limits Limits
}

// Run is Output, and also returns the standard error.
func (w With) Run(ctx context.Context, name string, args ...string) (stdout, stderr []byte, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	out := whole{maxMiB: cmp.Or(w.Limits.OutputMiB, defaultOutputMiB), stop: stop}
	errs := out
	err = w.run(ctx, &out, &errs, name, args)
	if errors.Is(err, errKilled) {
		return nil, nil, err
	}
	return out.bytes(), errs.bytes(), err
}

// Tail is the function Tail in these surroundings.
func (w With) Tail(ctx context.Context, name string, args ...string) ([]byte, error) {
	var both tail
	err := w.run(ctx, &both, &both, name, args)
	return both.bytes(), err
}

// ExitCode returns the exit code of a program that has failed without a message, and otherwise 0.
func ExitCode(err error) int {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return 0
}

// errKilled marks a program whose output may be incomplete.
var errKilled = errors.New("did not finish")

type output interface {
	io.Writer
	bytes() []byte
}

func (w With) run(ctx context.Context, stdout, stderr output, name string, args []string) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	// The tools of systemd would tell the service manager their exit code, which logs a warning.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	cmd.Env = append(cmd.Env, w.Env...)
	cmd.Dir = w.Dir
	if w.Stdin != nil {
		cmd.Stdin = bytes.NewReader(w.Stdin)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: w.User}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err := cmd.Start()
	if err == nil {
		if w.Limits != (Limits{}) {
			go func() { stop(w.Limits.watch(ctx, cmd.Process.Pid)) }()
		}
		err = cmd.Wait()
	}
	switch last := LastLine(stderr.bytes()); {
	case err == nil:
		return nil
	case Exceeded(context.Cause(ctx)):
		return fmt.Errorf("%s %w: %w", name, errKilled, context.Cause(ctx))
	case ctx.Err() != nil:
		return fmt.Errorf("%s %w: %w", name, errKilled, ctx.Err())
	case last != "":
		return fmt.Errorf("%s: %s", name, last)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// LastLine returns the last line of an output that is not empty.
func LastLine(output []byte) string {
	output = bytes.TrimSpace(output)
	return string(bytes.TrimSpace(output[bytes.LastIndexByte(output, '\n')+1:]))
}
