package runner

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// startGuarded returns a program with one child, after both run.
func startGuarded(t *testing.T, o Options) (p *program, pids []int) {
	t.Helper()
	ready := filepath.Join(testenv.ShortDir(t), "ready")
	if err := unix.Mkfifo(ready, 0o600); err != nil {
		t.Fatal(err)
	}
	o.Name = "boiler"
	o.Command = []string{"sh", "-c", `sleep 1000 & echo $$ $! > "$0"; wait`, ready}
	p, err := o.startProgram(7, now()+milliseconds(ttl))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(ready)
	if err != nil {
		t.Fatal(err)
	}
	for word := range strings.FieldsSeq(string(text)) {
		pid, _ := strconv.Atoi(word)
		pids = append(pids, pid)
	}
	return p, pids
}

func TestGuardKillsAtTheLastDeadline(t *testing.T) {
	a := newAgent(t)
	p, _ := startGuarded(t, Options{Agent: a.client})
	p.Allow(now())
	if exit := <-p.Ended(); exit.Code != exitSignal+int(syscall.SIGKILL) {
		t.Errorf("the program has ended with %+v", exit)
	}
}

func TestNoDeadlineUndoesAKill(t *testing.T) {
	a := newAgent(t)
	p, _ := startGuarded(t, Options{Agent: a.client})
	p.Signal(syscall.SIGSTOP)
	p.Allow(0)
	p.Allow(now() + 1000*milliseconds(ttl))
	p.Signal(syscall.SIGCONT)
	if exit := <-p.Ended(); exit.Code != exitSignal+int(syscall.SIGKILL) || a.released.Load() != 0 {
		t.Errorf("the program has ended with %+v, and the guard has released the lock %d times", exit, a.released.Load())
	}
}

func TestProcessesOfACommand(t *testing.T) {
	running := new(Command)
	p, pids := startGuarded(t, Options{Agent: newAgent(t).client, Running: running})
	if got := running.Processes(); !slices.Equal(got, pids) {
		t.Errorf("it has the processes %v, want %v", got, pids)
	}
	p.Allow(0)
	<-p.Ended()
	if got := running.Processes(); len(got) > 0 {
		t.Errorf("after its end it has the processes %v", got)
	}
}
