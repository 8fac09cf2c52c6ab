package unit

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if IsExec(os.Args) {
		Exec(os.Args)
	}
	os.Exit(m.Run())
}

// Exec runs all commands of a unit in their order, as systemd does.
func TestExec(t *testing.T) {
	file := filepath.Join(t.TempDir(), "written")
	sh := func(setting, script string) []string {
		return []string{"[" + setting + "]", "", "sh", "-c", script, file}
	}
	daemon := `(trap 'echo ended >>"$0"; exit 7' USR1; echo started; while :; do sleep 0.01; done) & echo $! >"$0.pid"`
	for name, main := range map[string][]string{
		"simple":  sh("ExecStart", `trap 'echo ended >>"$0"; exit 7' USR1; echo started; while :; do sleep 0.01; done`),
		"forking": append([]string{"[Type]", "forking", "[PIDFile]", file + ".pid"}, sh("ExecStart", daemon)...),
	} {
		args := append([]string{execName, "[KillSignal]", "SIGUSR1"}, sh("ExecStartPre", `echo pre >"$0"`)...)
		for _, more := range [][]string{
			main, sh("ExecStartPost", `[ -e /proc/$MAINPID ] && echo post >>"$0"`), sh("ExecStop", `kill -0 "$1" && echo stop >>"$0"`),
			{"$MAINPID"}, sh("ExecStopPost", `echo stoppost >>"$0"`),
		} {
			args = append(args, more...)
		}
		// The PID file of an earlier run may name a process of another program.
		if err := os.WriteFile(file+".pid", []byte(strconv.Itoa(os.Getpid())), 0o600); err != nil {
			t.Fatal(err)
		}
		var stderr bytes.Buffer
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", args...)
		cmd.Stderr = &stderr
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		if line, err := bufio.NewReader(out).ReadString('\n'); line != "started\n" {
			t.Errorf("%s: the program writes %q, %v", name, line, err)
		}
		for written := ""; !strings.Contains(written, "post"); <-time.After(time.Millisecond) {
			text, _ := os.ReadFile(file)
			written = string(text)
		}
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		text, err := os.ReadFile(file)
		if want := "pre\npost\nstop\nended\nstoppost\n"; string(text) != want || err != nil || cmd.ProcessState.ExitCode() != 7 {
			t.Errorf("%s: exit code %d, written %q (%v), want %q; %s", name, cmd.ProcessState.ExitCode(), text, err, want, &stderr)
		}
	}
}
