// Package command runs a helper program, such as docker or journalctl, with limited output.
package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// maxOutput limits each output of a program. Its end is kept.
const maxOutput = 1 << 20

// Output runs a program and returns its standard output. An error has the last line of its standard error.
// When ctx ends, the program is killed with its children.
func Output(ctx context.Context, name string, args ...string) ([]byte, error) {
	stdout, _, err := With{}.Run(ctx, name, args...)
	return stdout, err
}

// Combined is Output for both outputs.
func Combined(ctx context.Context, name string, args ...string) ([]byte, error) {
	return With{}.Combined(ctx, name, args...)
}

// With has the surroundings of a program.
type With struct {
	Env   []string // added to the variables of this process
	Dir   string
	Stdin []byte
}

// Run is Output, and also returns the standard error.
func (w With) Run(ctx context.Context, name string, args ...string) (stdout, stderr []byte, err error) {
	var out, errs tail
	err = w.run(ctx, &out, &errs, name, args)
	return out.bytes(), errs.bytes(), err
}

// Combined is Output for both outputs.
func (w With) Combined(ctx context.Context, name string, args ...string) ([]byte, error) {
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

func (w With) run(ctx context.Context, stdout, stderr *tail, name string, args []string) error {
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
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	switch last := LastLine(stderr.bytes()); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s did not finish: %w", name, ctx.Err())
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

type tail struct{ data []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.data = append(t.data, b...)
	if len(t.data) > 2*maxOutput {
		t.data = bytes.Clone(t.bytes())
	}
	return len(b), nil
}

func (t *tail) bytes() []byte { return t.data[max(len(t.data)-maxOutput, 0):] }
