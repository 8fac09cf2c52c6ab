package runner

import (
	"context"
	"os/exec"
	"syscall"
	"time"
)

// Parameters of health checks (Options.Check).
const (
	CheckEvery    = 10 * time.Second
	CheckTimeout  = 10 * time.Second
	CheckFailures = 3 // failures in a row after which the program is killed
	// CheckGrace is the time after the start of a program in which failures do not count.
	CheckGrace = 2 * time.Minute
)

// watch calls check regularly until ctx ends. When the program hangs, it sends the last error once.
func watch(ctx context.Context, check func(context.Context) error, hangs chan<- error) {
	pause := firstCheck
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	failures, grace := 0, time.Now().Add(CheckGrace)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		err := check(ctx)
		if pause < CheckEvery {
			pause = min(2*pause, CheckEvery)
			if err == nil {
				pause = CheckEvery
			}
			ticker.Reset(pause)
		}
		switch {
		case err == nil:
			failures, grace = 0, time.Time{}
		case time.Now().After(grace):
			failures++
		}
		if failures == CheckFailures {
			hangs <- err
			return
		}
	}
}

// check runs the command of the health check once.
func (o Options) check(ctx context.Context, token uint64) error {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	if isProbe(o.Check) {
		return probe(ctx, o.Check)
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", o.Check)
	cmd.Env = programEnv(o.env(token)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if o.PrepareCheck != nil {
		if err := o.PrepareCheck(ctx, cmd); err != nil {
			return err
		}
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	endGroup(cmd.Process.Pid)
	err := cmd.Wait()
	reapGroup(cmd.Process.Pid)
	return err
}
