package main

import (
	"context"
	"flag"
	"fmt"
	"os/exec"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
)

var queueWorkCommand = command{
	name: "queue work", args: "NAME -- COMMAND...", min: 2, max: maxWords, scope: scopeAgent,
	summary: "run a command for each job of a queue, until Ctrl-C",
	details: "The command gets the value on standard input, and the variables EDGERAFT_QUEUE, EDGERAFT_JOB (the ID) and\n" +
		"EDGERAFT_ATTEMPT. The job is done if the command exits with 0. Otherwise it is tried again after a pause.\n" +
		"Start any number of workers, on any devices. Each has one job at a time. If its job is dropped, the command\n" +
		"gets SIGTERM. For a subscription, EDGERAFT_INDEX and the field index have the index of the proposed command.\n" +
		"With --batch the command gets one JSON line for each job, with id and value (or value_base64), and only the\n" +
		"variable EDGERAFT_QUEUE. If it fails, or leaves a line unread, that counts against no job, and each of those\n" +
		"jobs then comes alone. A subscription first tries a large batch again in smaller parts.",
	example: "edgeraft queue work water -- python3 water.py\nedgeraft queue work --max-time 5m print -- lp\nedgeraft queue work --batch 200 readings -- ./insert",
	define: func(fs *flag.FlagSet) action {
		ttl := durationFlag(fs, "ttl", 0, ttlHelp)
		maxTime := durationFlag(fs, "max-time", 0, "stop the command after this `TIME`, and count a failure (default: never)")
		finish := durationFlag(fs, "finish", 0, "after Ctrl-C or SIGTERM, give the present job this `TIME` to end (default: stop it at once)")
		batch := fs.Int("batch", 0, "give the command up to this `NUMBER` of jobs at once (default: the value of one job)")
		return func(ctx context.Context, inv *invocation) error {
			if ifGiven(fs, "batch", batch) != nil && (*batch < 1 || *batch > api.MaxBatch) {
				return usageError{fmt.Sprintf("--batch must be 1 to %d", api.MaxBatch)}
			}
			if err := queue.CheckName(inv.args[0]); err != nil {
				return usageError{err.Error()}
			}
			if _, err := exec.LookPath(inv.args[1]); err != nil {
				return fmt.Errorf("find the command: %w", err)
			}
			agent, err := inv.agent()
			if err != nil {
				return err
			}
			worker := runner.Worker{
				Agent: agent, Queue: inv.args[0], Command: inv.args[1:], Batch: *batch,
				TTL: *ttl, MaxTime: *maxTime, Finish: *finish, Log: inv.note,
			}
			outliveRepeatedSIGINT()
			return worker.Run(ctx)
		}
	},
}
