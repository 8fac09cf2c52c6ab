package execwatch

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// install puts a new copy of cat at path, as a package does.
func install(t *testing.T, path string) {
	t.Helper()
	if out, err := exec.Command("install", "/bin/cat", path).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// run keeps a program waiting for its input until the test ends.
func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		_ = cmd.Wait()
	})
}

func TestWatcherReportsStarts(t *testing.T) {
	testenv.Root(t)
	w, err := Open()
	if err != nil {
		testenv.Skip(t, "needs root: %v", err)
	}
	dir, err := os.MkdirTemp("", "execwatch") // another user must reach it
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "cat")
	for _, user := range []uint32{0, 1234} {
		install(t, program)
		if err := w.Add(program); err != nil {
			t.Fatal(err)
		}
		run(t, exec.Command("/bin/cat", "-", "not watched"))
		// The shell has other arguments, and is the same process.
		cmd := exec.Command("/bin/sh", "-c", `exec "$0" - "two words" ""`, program)
		cmd.Dir = dir
		cmd.Env = []string{"COLOURS=none", "COLOUR=red"}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: 7, Groups: []uint32{5, 6}}}
		run(t, cmd)
		p, err := w.Next()
		if err != nil || !slices.Equal(p.Args, []string{program, "-", "two words", ""}) || p.Dir != dir || p.Getenv("COLOUR") != "red" {
			t.Errorf("%+v, %v", p, err)
		}
		if p.Parent != os.Getpid() || p.User != int(user) || !slices.Equal(p.Groups, []int{5, 6, 7}) {
			t.Errorf("for user %d: %+v", user, p)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if p, err := w.Next(); err == nil {
		t.Errorf("a closed watcher reports %+v", p)
	}
}

func TestProcessWithAnotherProgramIsNotDescribed(t *testing.T) {
	cat, err := os.Stat("/bin/cat")
	if err != nil {
		t.Fatal(err)
	}
	if p, err := describe(os.Getpid(), cat); !errors.Is(err, errOtherProgram) {
		t.Errorf("%+v, %v", p, err)
	}
}

type socket struct {
	fs.FileInfo
	mode fs.FileMode
}

func (s socket) Mode() fs.FileMode { return s.mode }
func (s socket) Sys() any          { return &syscall.Stat_t{Uid: 1, Gid: 2} }

func TestMayWrite(t *testing.T) {
	for what, c := range map[string]struct {
		process Process
		mode    fs.FileMode
		want    bool
	}{
		"root":                 {Process{}, 0, true},
		"the owner":            {Process{User: 1}, 0o600, true},
		"a member":             {Process{User: 9, Groups: []int{8, 2}}, 0o660, true},
		"a member who reads":   {Process{User: 9, Groups: []int{2}}, 0o640, false},
		"a stranger":           {Process{User: 9, Groups: []int{8}}, 0o664, false},
		"anybody who may also": {Process{User: 9}, 0o666, true},
	} {
		if got := c.process.MayWrite(socket{mode: c.mode}); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
}

func TestProcessEndsBeforeItsParentNotices(t *testing.T) {
	cmd := exec.Command("/bin/cat")
	run(t, cmd)
	p := Process{ID: cmd.Process.Pid, Began: beginning(cmd.Process.Pid)}
	if earlier := (Process{ID: p.ID, Began: "0"}); !p.Lives() || earlier.Lives() {
		t.Errorf("%+v is not told from an earlier process", p)
	}
	err := errors.Join(cmd.Process.Kill(), unix.Waitid(unix.P_PID, p.ID, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil))
	if err != nil || p.Lives() {
		t.Errorf("it lives after its kill: %v", err)
	}
}
