package main

import (
	"context"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

var membersPromoteCommand = command{
	name: "members promote", args: "MEMBER", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "give a learner a vote",
	details: "The leader does this by itself, except for a member that was demoted.",
	example: "edgeraft members promote attic",
	define:  withoutFlags(changeVote((*client.Client).PromoteMember, "is a voter now")),
}

var membersDemoteCommand = command{
	name: "members demote", args: "MEMBER", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "take the vote from a member until it is promoted",
	details: "The member still gets the whole shared state.",
	example: "edgeraft members demote attic",
	define:  withoutFlags(changeVote((*client.Client).DemoteMember, "is a learner now")),
}

func changeVote(change func(*client.Client, context.Context, string) error, outcome string) action {
	return func(ctx context.Context, inv *invocation) error {
		return inv.withMember(ctx, inv.args[0], func(ctx context.Context, agent *client.Client, m api.Member) error {
			if err := change(agent, ctx, m.ID); err != nil {
				return err
			}
			return inv.memberChanged(m, outcome)
		})
	}
}
