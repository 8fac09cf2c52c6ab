package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/sys/executable"
)

var onceCommand = command{
	name: "once", args: "NAME -- COMMAND...", min: 2, max: maxWords, scope: scopeAgent,
	summary: "run a cron job on one device only, or on one device after the other",
	details: "Put the same line into the crontab of every device. The first device runs the command. On the others, `once` ends\n" +
		"with exit code 0. It allows the next run after 90 % of the time, because clocks differ.\n" +
		"A skip for any other reason than another device's run prints a line.\n" +
		"Without --every, a second call on one device within a day fails.\n" +
		"With --until-healthy, every device runs the command, one after the other, and may restart. The next device waits until\n" +
		"all are alive again.",
	example: "edgeraft once --every 24h backup -- /usr/local/bin/backup\nsudo edgeraft once --until-healthy reboot -- systemctl reboot",
	define: func(fs *flag.FlagSet) action {
		every := durationFlag(fs, "every", 24*time.Hour, "at most one run within this `TIME`, such as 1d or 12h")
		retry := fs.Bool("retry", false, "the other devices wait for the end of the run; if its device dies, another one starts it again")
		turns := fs.Bool("until-healthy", false, "every device runs it, one at a time and only while all others are alive")
		return func(ctx context.Context, inv *invocation) error {
			called := time.Now() // The next calls may wait for a quorum.
			if *every == 0 && !*turns {
				inv.note("warning: with --every 0, each device runs the command each time")
			}
			agent, err := inv.agent()
			if err != nil {
				return err
			}
			job := runner.Job{Agent: agent, Name: inv.args[0], Every: *every}
			// A missing program must not count as the run of all devices.
			if _, err := executable.Find(inv.args[1]); err != nil {
				return job.Fail(ctx, err)
			}
			job.Recover(ctx)
			chosen := ifGiven(fs, "every", every) != nil
			if !*retry && !*turns {
				return inv.onceResult(startOnce(ctx, inv, job), chosen)
			}
			o := runner.Options{Agent: agent, Name: job.Name, Command: inv.args[1:], Wait: -1, Log: inv.note}
			if *turns {
				return inv.lockResult(runner.Turn(ctx, o))
			}
			o.Every = *every
			o.Called = called
			code, err := runner.Run(ctx, o)
			if _, failed := errors.AsType[runner.StartError](err); failed {
				return job.Fail(ctx, err)
			}
			return inv.onceResult(inv.lockResult(code, err), chosen)
		}
	},
}

// onceResult turns the agent's refusal of a run into a skip, and passes on any other result. chosen says that the line
// has --every. Without it, a second call shows that cron calls more often than the default allows.
func (inv *invocation) onceResult(err error, chosen bool) error {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || refusal.Code != api.CodeRanLately {
		return err
	}
	secondCall := refusal.Cause == api.CauseRanHere || refusal.Cause == api.CauseAskedBefore
	switch {
	case secondCall && !chosen:
		return fmt.Errorf("skipped %s\nwithout --every, a job runs once a day; give the interval of its cron line, such as --every 1h", refusal.Message)
	case refusal.Cause == api.CauseRanHere || refusal.Cause == api.CauseTimeUnknown:
		inv.note("skipped %s", refusal.Message)
	}
	return nil
}

// startOnce asks the agent whether the command may start now. Then the command replaces this process.
func startOnce(ctx context.Context, inv *invocation, job runner.Job) error {
	err := inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		return agent.StartOnce(ctx, job.Name, job.Every)
	})
	if err != nil {
		return err
	}
	err = executable.Start(inv.args[1:], func(path string, argv []string) error { return syscall.Exec(path, argv, os.Environ()) })
	return errors.Join(job.GiveBack(ctx), job.Fail(ctx, err))
}
