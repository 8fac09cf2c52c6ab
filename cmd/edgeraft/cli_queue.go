package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var queuePutCommand = command{
	name: "queue put", args: "NAME VALUE|-", min: 2, max: 2, scope: scopeAgent, json: true,
	summary: "add a job to a queue and print its ID",
	details: "The job stays until a worker has done it. With - the value comes from standard input, byte for byte.",
	example: "edgeraft queue put water '{\"bed\": 3}'\nedgeraft queue put --attempts 100 upload - < reading.json",
	define: func(fs *flag.FlagSet) action {
		attempts := fs.Int("attempts", api.DefaultAttempts, "set the job aside after this `NUMBER` of failures")
		key := keyFlags(fs)
		return func(ctx context.Context, inv *invocation) error {
			if *attempts < 1 || *attempts > queue.MaxAttempts {
				return usageError{fmt.Sprintf("--attempts must be 1 to %d", queue.MaxAttempts)}
			}
			value, err := inv.argOrInput(1)
			if err != nil {
				return err
			}
			id, err := changeOnce(ctx, inv, key.key, func(ctx context.Context, agent *client.Client) (uint64, error) {
				return agent.PutJob(ctx, inv.args[0], value, client.JobOptions{Attempts: *attempts})
			})
			if err != nil {
				return err
			}
			return inv.show(api.Queued{ID: id}, func() { inv.say("%d", id) })
		}
	},
}

// changeOnce is change with a new idempotency key, unless the user has given one.
func changeOnce[T any](ctx context.Context, inv *invocation, key client.Key, do func(context.Context, *client.Client) (T, error)) (answer T, err error) {
	if key == (client.Key{}) {
		if key, err = call(ctx, inv, (*client.Client).NewKey); err != nil {
			return answer, err
		}
	}
	return change(ctx, inv, &keyed{key}, do)
}

var queueListCommand = command{
	name: "queue list", args: "[NAME [STATE]]", max: 2, scope: scopeAgent, json: true,
	summary: "list the queues, or the jobs of one",
	details: "STATE is waiting, running, paused or failed. Long values are cut; --json has them whole.",
	example: "edgeraft queue list\nedgeraft queue list water failed",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		if len(inv.args) == 0 {
			return ask((*client.Client).Queues, func(inv *invocation, q api.Queues) { printQueues(inv.stdout, q.Queues) })(ctx, inv)
		}
		jobs, err := inv.jobs(ctx, strings.Join(inv.args[1:], ""))
		if err != nil {
			return err
		}
		return inv.show(api.Jobs{Jobs: jobs}, func() { printJobs(inv.stdout, jobs, inv.knownMembers(ctx)) })
	}),
}

var queueRetryCommand = command{
	name: "queue retry", args: "NAME [ID|STATE]", min: 1, max: 2, scope: scopeAgent, json: true,
	summary: "give the failed jobs of a queue their attempts anew, and print how many",
	details: "With an ID, this is for that job alone. With the state paused, it ends the pauses after failures.",
	example: "edgeraft queue retry water\nedgeraft queue retry water 17",
	define:  withoutFlags(changeJobs((*client.Client).RetryJobs)),
}

var queueDropCommand = command{
	name: "queue drop", args: "NAME ID|STATE", min: 2, max: 2, scope: scopeAgent, json: true,
	summary: "remove a job, or all jobs of a state, and print how many",
	details: "STATE is waiting, running, paused or failed. A command that runs is not stopped.",
	example: "edgeraft queue drop water 17\nedgeraft queue drop water failed",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		running, _ := inv.jobs(ctx, api.JobRunning) // the drop reports an agent that does not answer
		if err := changeJobs((*client.Client).DropJobs)(ctx, inv); err != nil {
			return err
		}
		for _, j := range running {
			if inv.args[1] == api.JobRunning || inv.args[1] == strconv.FormatUint(j.ID, 10) {
				inv.note("job %d may still run on %s; to end it, restart its worker there", j.ID, health.Label(inv.knownMembers(ctx), j.Device))
			}
		}
		return nil
	}),
}

// jobs lists the queue that the first argument names.
func (inv *invocation) jobs(ctx context.Context, state string) ([]api.Job, error) {
	return call(ctx, inv, func(agent *client.Client, ctx context.Context) ([]api.Job, error) {
		return agent.Jobs(ctx, inv.args[0], state)
	})
}

// knownMembers returns none at a limited socket. Devices are then shown by their IDs.
func (inv *invocation) knownMembers(ctx context.Context) []api.Member {
	members, _ := call(ctx, inv, (*client.Client).Members)
	return members.Members
}

func changeJobs(do func(*client.Client, context.Context, string, client.JobSelection) (api.JobCount, error)) action {
	return func(ctx context.Context, inv *invocation) error {
		jobs, err := selectJobs(inv.args[1:])
		if err != nil {
			return err
		}
		changed, err := changeOnce(ctx, inv, client.Key{}, func(ctx context.Context, agent *client.Client) (api.JobCount, error) {
			return do(agent, ctx, inv.args[0], jobs)
		})
		if err != nil {
			return err
		}
		return inv.show(changed, func() { inv.say("%d", changed.Count) })
	}
}

func selectJobs(words []string) (client.JobSelection, error) {
	if len(words) == 0 {
		return client.JobSelection{State: api.JobFailed}, nil
	}
	if _, isState := queue.ParseState(words[0]); isState {
		return client.JobSelection{State: words[0]}, nil
	}
	id, err := strconv.ParseUint(words[0], 10, 64)
	if err != nil {
		return client.JobSelection{}, usageError{fmt.Sprintf("invalid job %q; give an ID, or waiting, running, paused or failed", words[0])}
	}
	return client.JobSelection{ID: id}, nil
}

func printQueues(out io.Writer, queues []api.Queue) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "QUEUE\tWAITING\tRUNNING\tPAUSED\tFAILED\tSIZE")
	for _, q := range queues {
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%s\n", format.Printable(q.Name), q.Waiting, q.Running, q.Paused, q.Failed, format.Size(uint64(q.Bytes)))
	}
	_ = table.Flush() // out remembers its error
}

// shownValueRunes is the width after which a table cuts a value.
const shownValueRunes = 60

func printJobs(out io.Writer, jobs []api.Job, members []api.Member) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "JOB\tSTATE\tATTEMPTS\tDEVICE\tVALUE\tERROR")
	for _, j := range jobs {
		value := []rune(shown(j.Bytes))
		if len(value) > shownValueRunes {
			value = append(value[:shownValueRunes], '…')
		}
		device := format.Printable(cmp.Or(health.Label(members, j.Device), "-"))
		fmt.Fprintf(table, "%d\t%s\t%d\t%s\t%s\t%s\n", j.ID, format.Printable(j.State), j.Attempts, device, string(value), format.Printable(cmp.Or(j.Error, "-")))
	}
	_ = table.Flush() // out remembers its error
}
