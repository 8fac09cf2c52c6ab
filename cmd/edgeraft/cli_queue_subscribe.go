package main

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var queueSubscribeCommand = command{
	name: "queue subscribe", args: "NAME", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "make each command from now on also a job of a queue",
	details: "A worker of that queue gets every command of edgeraft propose, in order, however long it was off. A command that\n" +
		"fails is tried again until it succeeds or you drop it. While the queue is full, nobody can propose.\n" +
		"Give each consumer a queue of its own. Subscribing twice is harmless.",
	example: "edgeraft queue subscribe door-attic\nedgeraft queue work door-attic -- ./apply",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		s, err := inv.changeSubscription(ctx, (*client.Client).Subscribe)
		if err != nil {
			return err
		}
		return inv.show(s, func() { inv.say("Each command is now also a job of the queue %s.", inv.args[0]) })
	}),
}

var queueUnsubscribeCommand = command{
	name: "queue unsubscribe", args: "NAME", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "end the subscription of a queue",
	details: "The commands that the queue already has stay, until a worker has done them or you drop them.",
	example: "edgeraft queue unsubscribe door-attic",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		s, err := inv.changeSubscription(ctx, (*client.Client).Unsubscribe)
		if err != nil {
			return err
		}
		return inv.show(s, func() {
			inv.say("The queue %s gets no further commands.", inv.args[0])
			if s.Commands > 0 {
				inv.say("It keeps its undelivered ones (%d) for a worker. To give them up, type: %s", s.Commands, format.Command("edgeraft queue drop %s all", inv.args[0]))
			}
		})
	}),
}

func (inv *invocation) changeSubscription(ctx context.Context, do func(*client.Client, context.Context, string) (api.Subscription, error)) (api.Subscription, error) {
	return changeOnce(ctx, inv, client.Key{}, func(ctx context.Context, agent *client.Client) (api.Subscription, error) {
		return do(agent, ctx, inv.args[0])
	})
}

// saySubscriptionsAfterRestore names each one, because the worker of one that has ended would wait without a word, and one
// that is back may hold up every producer.
func (inv *invocation) saySubscriptionsAfterRestore(ctx context.Context, before []api.Queue) {
	all, err := call(ctx, inv, (*client.Client).Queues)
	if err != nil {
		inv.note("to see the subscriptions that the cluster has now, type: edgeraft queue list")
		return
	}
	now := slices.DeleteFunc(all.Queues, func(q api.Queue) bool { return !q.Subscribed })
	for _, q := range now {
		inv.say("The subscription %s goes on with the commands of the backup (%d).", format.Printable(q.Name), q.Waiting+q.Running+q.Paused)
	}
	for _, was := range before {
		if was.Subscribed && !slices.ContainsFunc(now, func(q api.Queue) bool { return q.Name == was.Name }) {
			inv.say("The subscription %s has ended. To begin it again, type: %s", format.Printable(was.Name), format.Command("edgeraft queue subscribe %s", was.Name))
		}
	}
}
