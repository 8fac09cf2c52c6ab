package main

import (
	"cmp"
	"context"
	"flag"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// roomWait is how long one call waits for room in the subscriptions. It is also the time after which the user is told,
// so a subscriber that is merely slower than its producer causes no message.
const roomWait = 2 * time.Second

var proposeCommand = command{
	name: "propose", args: "[COMMAND|-]", max: 1, scope: scopeAgent, json: true,
	summary: "commit an opaque command (argument or standard input) and print its index",
	details: "It prints the index when the command is committed and applied. If the application has a result, the next line has it.\n" + linesHelp +
		"\nA full subscription refuses the command. --lines then waits for room, without a limit unless you give --timeout.",
	example: "edgeraft propose 'valve 3 open'\nedgeraft propose < command.bin\nedgeraft propose --idempotency-key order-4711 'pay 5'     # can be repeated safely\n" +
		"sensor | edgeraft propose --lines",
	define: func(fs *flag.FlagSet) action {
		key := keyFlags(fs)
		byLine := linesFlag(fs, "command")
		return func(ctx context.Context, inv *invocation) error {
			if *byLine {
				return inv.sendLines(ctx, inv.args, key, lineUse{stored: "committed", most: api.MaxBatch, send: proposeBatch, awaitRoom: inv.awaitSubscribers})
			}
			body, err := inv.argOrInput(0)
			if err == nil && len(body) == 0 {
				err = usageError{"the command is empty; give it as an argument or on standard input"}
			}
			if err != nil {
				return err
			}
			applied, err := change(ctx, inv, key, func(ctx context.Context, agent *client.Client) (api.Applied, error) { return agent.Propose(ctx, body) })
			if err != nil {
				return err
			}
			return inv.show(applied, func() {
				inv.say("%d", applied.Index)
				if result := cmp.Or(string(applied.Result), string(applied.ResultBytes)); result != "" && result != "null" {
					inv.say("%s", format.Printable(result))
				}
				if applied.ResultNotKept {
					inv.note("it was applied before; its result was too long to be remembered")
				}
			})
		}
	},
}

func proposeBatch(ctx context.Context, agent *client.Client, commands [][]byte, _ time.Time) error {
	return agent.Retry(ctx, client.Key{}, func(ctx context.Context, keyed *client.Client) error {
		_, err := keyed.ProposeBatch(ctx, commands)
		return err
	})
}

// awaitSubscribers waits until the subscriptions have room for a batch that was refused with the error full. A subscriber
// may be off for days, so the wait also outlasts the restarts and outages of that time.
func (inv *invocation) awaitSubscribers(ctx context.Context, agent *client.Client, commands [][]byte, full error) error {
	if inv.hasTimeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, inv.timeout)
		defer cancel()
	}
	tell := sync.OnceFunc(func() { inv.note("the lines so far are committed, and the next ones wait, because %v", full) })
	for ctx.Err() == nil {
		switch err := agent.AwaitRoom(ctx, commands, roomWait); {
		case ctx.Err() != nil:
		case client.Code(err) == api.CodeQueueFull:
			tell()
		case client.IsTransient(err) || client.IsUnreachable(err):
			clock.Sleep(ctx, lastRoomPause)
		default:
			return nil // the next try succeeds, or gets the error itself
		}
	}
	return full
}
