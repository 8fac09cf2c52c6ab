package runner

import (
	"context"
	"os/exec"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/lease"
)

// Parameters of health checks (Options.Check).
const (
	CheckEvery    = 10 * time.Second
	CheckTimeout  = 10 * time.Second
	CheckFailures = lease.CheckFailures // failures in a row after which the program is killed
	// CheckGrace is the time after the start of a program in which failures do not count.
	CheckGrace = 2 * time.Minute
)

// A command may have a password, and all users can read the arguments of a process. So the shell gets the command in
// its environment, and passes it to no child.
const (
	checkVariable = "EDGERAFT_CHECK"
	checkScript   = `eval "unset ` + checkVariable + `; $` + checkVariable + `"`
)

// endlessGrace takes the place of CheckGrace for Progress.Patient.
const endlessGrace = 365 * 24 * time.Hour

// firstCheck is the first pause between the checks of a program that starts. It doubles up to CheckEvery.
const firstCheck = 100 * time.Millisecond

// checks are the health checks of a program that is up. The zero value stands for none.
type checks struct {
	results <-chan error
	hangs   <-chan error
	stop    context.CancelFunc
}

// setChecks ends the present checks, so that none of their results arrives, and may begin new ones.
func (d *driver) setChecks(on bool) {
	if d.checks.stop != nil {
		d.checks.stop()
	}
	d.checks = checks{}
	if !on {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	results := make(chan error)
	hangs := make(chan error, 1) // nobody may receive it
	d.checks = checks{results: results, hangs: hangs, stop: stop}
	token := d.held.Token
	grace := CheckGrace
	if d.patient {
		grace = endlessGrace
	}
	go watch(ctx, grace, func(ctx context.Context) error {
		err := d.CheckOnce(ctx, token)
		select {
		case results <- err:
		case <-ctx.Done():
		}
		return err
	}, hangs)
}

// watch calls check regularly until ctx ends. When the program hangs, it sends the last error once.
func watch(ctx context.Context, patience time.Duration, check func(context.Context) error, hangs chan<- error) {
	pause := firstCheck
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	failures, grace := 0, time.Now().Add(patience)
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

// CheckOnce runs the health check once. The error reaches the status, so it never quotes the check.
func (o Options) CheckOnce(ctx context.Context, token uint64) error {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	if isProbe(o.Check) {
		return probe(ctx, o.Check)
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", checkScript)
	cmd.Env = programEnv(o.env(token)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if o.PrepareCheck != nil {
		if err := o.PrepareCheck(ctx, cmd); err != nil {
			return err
		}
	}
	cmd.Env = append(cmd.Env, checkVariable+"="+o.Check)
	if err := cmd.Start(); err != nil {
		return err
	}
	endGroup(cmd.Process.Pid)
	err := cmd.Wait()
	reapGroup(cmd.Process.Pid)
	return err
}
