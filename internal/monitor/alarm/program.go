package alarm

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/executable"
)

const (
	// programTimeout is how long the program of on_alarm may run for one message.
	programTimeout = time.Minute
	// maxOutput is how much of that program's output the log gets. The rest is dropped.
	maxOutput = 500
)

// runProgram runs the program for one message, and returns the start of its output.
func runProgram(ctx context.Context, program string, m message, text string) (output string, err error) {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	state := "problem"
	if m.Over {
		state = "over"
	}
	var cmd *exec.Cmd
	var out head
	err = executable.Start([]string{program, state, text}, func(path string, argv []string) error {
		cmd = exec.CommandContext(ctx, path, argv[1:]...)
		cmd.Env = append(os.Environ(), "EDGERAFT_CODE="+m.Code, "EDGERAFT_DEVICE="+m.Device, "EDGERAFT_SERVICE="+m.Service, "EDGERAFT_NEXT="+m.Next,
			"EDGERAFT_SERVICES="+strings.Join(m.Hits(), " "), "EDGERAFT_CAUSE="+m.Cause, "EDGERAFT_SUBJECT="+m.subject())
		cmd.Stdout = &out
		cmd.Stderr = &out
		// A child that outlived a killed script could deliver its message after later ones.
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		cmd.WaitDelay = time.Second // for its child processes that still run
		return cmd.Start()
	})
	if err != nil {
		return "", err
	}
	err = cmd.Wait()
	switch {
	case cmd.ProcessState != nil && cmd.ProcessState.Success(): // also if a child still has its output open
		return string(out), nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return string(out), errors.New("it has not ended within a minute")
	}
	return string(out), err
}

// head keeps the first maxOutput bytes.
type head []byte

func (h *head) Write(b []byte) (int, error) {
	*h = append(*h, b[:min(len(b), maxOutput-len(*h))]...)
	return len(b), nil
}
