package main

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var queuePutCommand = command{
	name: "queue put", args: "NAME [VALUE|-]", min: 1, max: 2, scope: scopeAgent, json: true,
	summary: "add a job to a queue and print its ID",
	details: "The job stays until a worker has done it. With - the value comes from standard input, byte for byte.\n" +
		"With --outbox it prints the word outbox instead of an ID if the job is not committed yet.\n" + linesHelp,
	example: "edgeraft queue put water '{\"bed\": 3}'\nedgeraft queue put --attempts 100 upload - < reading.json\n" +
		"edgeraft queue put --after 2h --within 10m water 'bed 3'\nedgeraft queue put --outbox readings 21.5\n" +
		"sensor | edgeraft queue put --lines --outbox readings",
	define: func(fs *flag.FlagSet) action {
		options := jobFlags(fs)
		outbox := fs.Bool("outbox", false, "if the cluster cannot take the job now, keep it on this device and forward it later")
		key := keyFlags(fs)
		byLine := linesFlag(fs, "job")
		return func(ctx context.Context, inv *invocation) error {
			opts, err := options()
			switch {
			case err != nil:
				return err
			case *byLine:
				return inv.putLines(ctx, key, opts, *outbox)
			case len(inv.args) < 2:
				return usageError{"an argument is missing: edgeraft queue put NAME VALUE|-"}
			}
			value, err := inv.argOrInput(1)
			if err != nil {
				return err
			}
			opts.Since = time.Now()
			if *outbox {
				return inv.putViaOutbox(ctx, key, value, opts)
			}
			id, err := changeOnce(ctx, inv, key.key, func(ctx context.Context, agent *client.Client) (uint64, error) {
				return agent.PutJob(ctx, inv.args[0], value, opts)
			})
			if err != nil {
				return err
			}
			return inv.show(api.Queued{ID: id}, func() { inv.say("%d", id) })
		}
	},
}

// jobFlags defines the options of a job. The returned function checks them.
func jobFlags(fs *flag.FlagSet) func() (client.JobOptions, error) {
	attempts := fs.Int("attempts", api.DefaultAttempts, "set the job aside after this `NUMBER` of failures")
	after := durationFlag(fs, "after", 0, "begin the job no earlier than after this `TIME` (default: at once)")
	within := durationFlag(fs, "within", 0, "set the job aside unless it begins within this `TIME` of being due (default: no limit)")
	ordered := fs.Bool("ordered", false, "make later jobs wait until this one is done or set aside")
	return func() (client.JobOptions, error) {
		limited := false
		fs.Visit(func(f *flag.Flag) { limited = limited || f.Name == "within" })
		switch {
		case *attempts < 1 || *attempts > queue.MaxAttempts:
			return client.JobOptions{}, usageError{fmt.Sprintf("--attempts must be 1 to %d", queue.MaxAttempts)}
		case limited && *within < time.Millisecond:
			return client.JobOptions{}, usageError{"--within leaves the job no time to begin; give a time such as 10m, or leave it out for no limit"}
		}
		return client.JobOptions{Attempts: *attempts, After: *after, Within: *within, Ordered: *ordered}, nil
	}
}

func (inv *invocation) putViaOutbox(ctx context.Context, key *keyed, value []byte, opts client.JobOptions) error {
	queued, err := change(ctx, inv, key, func(ctx context.Context, agent *client.Client) (api.Queued, error) {
		return agent.PutJobViaOutbox(ctx, inv.args[0], value, opts)
	})
	if err != nil {
		return err
	}
	return inv.show(queued, func() {
		if !queued.Outbox {
			inv.say("%d", queued.ID)
			return
		}
		inv.say(api.JobOutbox)
		inv.note("the job is not committed yet; this device keeps it, and forwards it when it can")
	})
}

func (inv *invocation) putLines(ctx context.Context, key *keyed, opts client.JobOptions, viaOutbox bool) error {
	name := inv.args[0]
	if err := queue.CheckName(name); err != nil {
		return usageError{err.Error()}
	}
	stored := "committed"
	if viaOutbox {
		stored = "committed or in the outbox"
	}
	noteOutbox := sync.OnceFunc(func() { inv.note("some lines go into the outbox; this device forwards them when it can") })
	send := func(ctx context.Context, agent *client.Client, values [][]byte, read time.Time) error {
		opts.Since = read
		if viaOutbox {
			queued, err := agent.PutJobsViaOutbox(ctx, name, values, opts)
			if queued.Outbox {
				noteOutbox()
			}
			return err
		}
		return agent.Retry(ctx, client.Key{}, func(ctx context.Context, keyed *client.Client) error {
			_, err := keyed.PutJobs(ctx, name, values, opts)
			return err
		})
	}
	return inv.sendLines(ctx, inv.args[1:], key, lineUse{stored: stored, most: api.MaxBatch, send: send})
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

const jobStatesHelp = "STATE is scheduled, waiting, running, paused or failed, or outbox for the jobs that only this device has."

var queueListCommand = command{
	name: "queue list", args: "[NAME [STATE]]", max: 2, scope: scopeAgent, json: true,
	summary: "list the queues, or the jobs of one",
	details: jobStatesHelp + "\nLong values are cut; --json has them whole.",
	example: "edgeraft queue list\nedgeraft queue list water failed",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		if len(inv.args) == 0 {
			return ask((*client.Client).Queues, func(inv *invocation, q api.Queues) { printQueues(inv.stdout, slices.Concat(q.Queues, q.Idle)) })(ctx, inv)
		}
		state := strings.Join(inv.args[1:], "")
		if state == api.JobOutbox {
			return inv.listOutbox(ctx, inv.args[0])
		}
		jobs, err := call(ctx, inv, func(agent *client.Client, ctx context.Context) ([]api.Job, error) {
			return agent.Jobs(ctx, inv.args[0], state)
		})
		if err != nil {
			return err
		}
		return inv.show(api.Jobs{Jobs: jobs}, func() { printJobs(inv.stdout, jobs, inv.knownMembers(ctx)) })
	}),
}

var queueRetryCommand = command{
	name: "queue retry", args: "NAME [ID|STATE]", min: 1, max: 2, scope: scopeAgent, json: true,
	summary: "retry the failed jobs of a queue, and print how many",
	details: "A job whose deadline has passed stays set aside. With an ID, this is for that job alone, which loses its deadline.\n" +
		"With the state paused, it ends the pauses after failures.",
	example: "edgeraft queue retry water\nedgeraft queue retry water 17",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		state := strings.Join(inv.args[1:], "")
		why := whyNoRetry(inv.args[0], state)
		if state == api.JobOutbox {
			return usageError{why}
		}
		err := changeJobs((*client.Client).RetryJobs)(ctx, inv)
		if retriesAllFailed := state == "" || state == api.JobFailed; err == nil && retriesAllFailed {
			why = inv.whyStillFailed(ctx)
		}
		if err == nil && why != "" {
			inv.note("%s", why)
		}
		return err
	}),
}

// whyStillFailed returns "" unless a retry has left jobs set aside.
func (inv *invocation) whyStillFailed(ctx context.Context) string {
	name := inv.args[0]
	all, _ := call(ctx, inv, (*client.Client).Queues) // the retry has succeeded, and this is only advice
	if !slices.ContainsFunc(all.Queues, func(q api.Queue) bool { return q.Name == name && q.Failed > 0 }) {
		return ""
	}
	return "jobs whose deadline has passed stay set aside; retry one by its ID, or remove all with: " + format.Command("edgeraft queue drop %s failed", name)
}

// whyNoRetry returns "" for the jobs that a retry changes.
func whyNoRetry(name, state string) string {
	switch state {
	case api.JobRunning:
		return "a running job stays with its worker; restart that worker to run it again, or end it for good with: " + format.Command("edgeraft queue drop %s running", name)
	case api.JobWaiting:
		return "a waiting job needs no retry, because a worker gets it in its turn; to see whether the queue has one, type: edgeraft queue list"
	case api.JobScheduled:
		return "a scheduled job keeps its time; to run it now, put it again, and remove the old one with: " + format.Command("edgeraft queue drop %s ID", name)
	case api.JobOutbox:
		return "the agent retries the jobs in its outbox by itself; to see what holds them up, type: edgeraft status"
	}
	return ""
}

var queueDropCommand = command{
	name: "queue drop", args: "NAME ID|STATE|all", min: 2, max: 2, scope: scopeAgent, json: true,
	summary: "remove a job, the jobs of a state, or all jobs, and print how many",
	details: jobStatesHelp + "\nThe worker of a running job is told, and stops its command.",
	example: "edgeraft queue drop water 17\nedgeraft queue drop water failed",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		if inv.args[1] != api.JobOutbox {
			return changeJobs((*client.Client).DropJobs)(ctx, inv)
		}
		drop := func(agent *client.Client, ctx context.Context) (api.JobCount, error) {
			return agent.DropOutboxJobs(ctx, inv.args[0])
		}
		return ask(drop, func(inv *invocation, dropped api.JobCount) { inv.say("%d", dropped.Count) })(ctx, inv)
	}),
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
	if _, isState := queue.ParseState(words[0]); isState || words[0] == api.AllJobs {
		return client.JobSelection{State: words[0]}, nil
	}
	id, err := strconv.ParseUint(words[0], 10, 64)
	if err != nil {
		return client.JobSelection{}, usageError{fmt.Sprintf("invalid job %q; give an ID, or scheduled, waiting, running, paused or failed; drop also takes all", words[0])}
	}
	return client.JobSelection{ID: id}, nil
}
