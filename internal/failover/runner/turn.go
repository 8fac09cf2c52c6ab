package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
)

const (
	// turnTTL is the longest absence of a device during its turn.
	turnTTL = time.Duration(lock.MaxTTL) * time.Millisecond
	// goesDownWithin is the time between a command that restarts the device and the shutdown. If
	// the device still runs after it, the command did not restart the device, and the turn ends.
	goesDownWithin = time.Minute
	// lookAgain is the pause between two checks of the other devices.
	lookAgain = 5 * time.Second
)

// Turn runs a command that may restart this device, on one device at a time. First it waits until
// all members are alive. The turn is a lock. After the restart, the agent frees it as soon as the
// device takes part in the cluster again. If the device does not return, the leader frees it after
// turnTTL. Turn uses the Options Agent, Name, Command, Wait and Log.
func Turn(ctx context.Context, o Options) (code int, err error) {
	o.TTL = turnTTL
	o.turn = true
	var held api.Lock
	for {
		if err := o.awaitMembers(ctx); err != nil {
			return 0, err
		}
		if held, err = o.awaitLock(ctx); err != nil {
			return 0, err
		}
		if away, err := o.absentMember(ctx); err == nil && away == "" {
			break
		}
		if err := o.release(ctx, held.Token); err != nil {
			return 0, err
		}
	}
	renewals, stop := context.WithCancel(ctx)
	defer stop()
	go o.keepTurn(renewals, held)
	cmd := exec.CommandContext(ctx, o.Command[0], o.Command[1:]...)
	cmd.Env = programEnv(o.env(held.Token)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	err = cmd.Run()
	if err == nil {
		select {
		case <-ctx.Done():
		case <-time.After(goesDownWithin):
		}
	}
	if ctx.Err() != nil {
		return 0, nil // the device shuts down and keeps its turn
	}
	var failed *exec.ExitError
	if errors.As(err, &failed) {
		code, err = exitCode(unix.WaitStatus(failed.Sys().(syscall.WaitStatus))), nil
	}
	return code, errors.Join(err, o.release(ctx, held.Token))
}

// awaitLock runs the lease loop only until it has the lock.
func (o Options) awaitLock(ctx context.Context) (api.Lock, error) {
	d, err := newDriver(ctx, o)
	if err != nil {
		return api.Lock{}, err
	}
	defer d.close()
	end := d.drive(lease.Confirming)
	return d.held, end.Err
}

// keepTurn renews the turn, because an upgrade may take longer than turnTTL. After an error the
// next renewal may succeed.
func (o Options) keepTurn(ctx context.Context, held api.Lock) {
	ticker := time.NewTicker(time.Duration(held.TTLMS) * time.Millisecond / lock.RenewalsPerTTL)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			_, _ = o.Agent.RenewLock(ctx, o.Name, held.Token)
		}
	}
}

// awaitMembers waits until all other members are alive.
func (o Options) awaitMembers(ctx context.Context) error {
	for told := ""; ; {
		away, err := o.absentMember(ctx)
		switch {
		case client.Code(err) == api.CodeForbidden: // a limited socket
			return err
		case err != nil:
			away = err.Error()
		case away == "":
			return nil
		}
		if away != told {
			o.Log("waits: %s", away)
			told = away
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %s", ErrNotAcquired, away)
		case <-time.After(lookAgain):
		}
	}
}

// absentMember describes a member that is not alive. It returns "" if all members are alive.
func (o Options) absentMember(ctx context.Context) (string, error) {
	members, err := o.Agent.Members(ctx)
	if err != nil {
		return "", err
	}
	for _, m := range members.Members {
		if !m.Self && m.State != api.MemberAlive {
			return fmt.Sprintf("%s is %s; start it, or see `edgeraft why`", m.Name, m.State), nil
		}
	}
	return "", nil
}

// release frees a lock, even after the end of ctx. It waits for an agent that restarts.
func (o Options) release(ctx context.Context, token uint64) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	for {
		err := o.Agent.ReleaseLock(ctx, o.Name, token)
		if !client.IsUnreachable(err) {
			return err
		}
		select {
		case <-time.After(retryAfter):
		case <-ctx.Done():
			return err
		}
	}
}
