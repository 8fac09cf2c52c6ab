package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// ExitCodeOf returns the exit code of a command.
func ExitCodeOf(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// UntilDecided repeats a call while the cluster cannot decide in time, is overloaded, or still has an
// earlier restore staged. A busy machine causes all three. Any other answer is returned. The call
// must be safe to repeat.
func UntilDecided(t *testing.T, call func() error) error {
	t.Helper()
	var decided error
	lab.Eventually(t, "the cluster decides", 3*time.Minute*Slowness, func() error {
		err := call()
		for _, code := range []string{api.CodeNoLeader, api.CodeOutcomeUnknown, api.CodeConflict, api.CodeTooMany, api.CodeLogFull} {
			// The command line prints the code at the end of its message.
			if err != nil && strings.HasSuffix(strings.TrimSpace(err.Error()), "("+code+")") {
				return err
			}
		}
		decided = err
		return nil
	})
	return decided
}

// MustDecide is Must for a command that is safe to repeat.
func (a *Agent) MustDecide(t *testing.T, args ...string) (out string) {
	t.Helper()
	err := UntilDecided(t, func() (err error) {
		out, err = a.CLI("", args...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Exit codes of the command line, as documented in its help.
const (
	ExitNo    = 1
	ExitUsage = 2
)

// Fails checks that a command exits with this code, and that its message has each text of want.
func (a *Agent) Fails(args []string, code int, want ...string) {
	a.T.Helper()
	_, err := a.CLI("", args...)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != code {
		a.T.Errorf("want exit code %d, got: %v", code, err)
		return
	}
	said := err.Error()
	for _, w := range want {
		if !strings.Contains(said, w) {
			a.T.Errorf("want %q in: %s", w, said)
		}
	}
	if strings.Contains(said, "goroutine ") || strings.Contains(said, "panic") || len(said) > 8<<10 {
		a.T.Errorf("that is no message for people: %.8000s", said)
	}
}

func ShellIn(t testing.TB, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func Lacking(text, words string) error {
	if !strings.Contains(text, words) {
		return fmt.Errorf("%q is not in: %s", words, text)
	}
	return nil
}

// Run starts a long-running command of the command line.
func (a *Agent) Run(args ...string) *lab.Process {
	return a.Net.Start(a.Number, lab.Command{Name: args[0] + " on " + a.Name(), Args: append(slices.Clone(Program), args...), Env: a.Env})
}

// AwaitText waits until a file has exactly this text.
func AwaitText(t *testing.T, file, text string) {
	t.Helper()
	lab.Eventually(t, file+" has the text "+text, 60*time.Second*Slowness, func() error {
		got, err := os.ReadFile(file)
		if err == nil && string(got) != text {
			err = errors.New(string(got))
		}
		return err
	})
}

// Expect runs a command, and checks its exit code and a part of its output.
func (a *Agent) Expect(code int, says string, args ...string) {
	a.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute*Slowness)
	defer cancel()
	argv := a.CommandLine(args...)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, a.Env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) {
		a.T.Errorf("%q: %v: %s\nwant exit code %d and %q", args, err, out, code, says)
	}
}

// AwaitCLI repeats a command until it succeeds, and returns its output.
func (a *Agent) AwaitCLI(args ...string) (out string) {
	a.T.Helper()
	lab.Eventually(a.T, strings.Join(args, " "), time.Minute*Slowness, func() (err error) {
		out, err = a.CLI("", args...)
		return err
	})
	return strings.TrimSpace(out)
}

// AsNobody returns CLI for a user without rights, in the given group. It first makes the files
// readable that this user needs.
func (a *Agent) AsNobody(t *testing.T, group uint32) func(stdin string, args ...string) (string, error) {
	t.Helper()
	for _, dir := range []string{filepath.Dir(a.Dir), a.Dir} {
		Chmod(t, dir, 0o755)
	}
	Chmod(t, filepath.Join(a.Dir, "edgeraft.toml"), 0o644)
	binary := filepath.Join(a.Dir, "edgeraft")
	if _, err := os.Stat(binary); err != nil {
		// This process must not write the binary itself: a forked child would hold the file open
		// for writing.
		if out, err := exec.Command("install", "-m", "755", Program[len(Program)-1], binary).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	return func(_ string, args ...string) (string, error) {
		argv := append(append(Program[:len(Program)-1:len(Program)-1], binary), args...)
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Env = append(cmd.Env, a.Env...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: group}}
		var stdout, stderr bytes.Buffer
		cmd.Stdout, cmd.Stderr = &stdout, &stderr
		err := cmd.Run()
		return stdout.String() + stderr.String(), err
	}
}
