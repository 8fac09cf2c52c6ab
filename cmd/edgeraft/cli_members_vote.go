package main

import (
	"context"
	"flag"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/raft"
)

var membersPromoteCommand = command{
	name: "members promote", args: "MEMBER", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "give a learner a vote",
	details: "The leader does this by itself, except for a member that was demoted.",
	example: "edgeraft members promote attic",
	define:  changeVote((*client.Client).PromoteMember, isPromoted, "is a voter"),
}

var membersDemoteCommand = command{
	name: "members demote", args: "MEMBER", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "take the vote from a member until it is promoted",
	details: "The member still gets the whole shared state.",
	example: "edgeraft members demote attic",
	define:  changeVote((*client.Client).DemoteMember, isDemoted, "is a learner"),
}

// memberTest tells whether a member has a state.
type memberTest func(context.Context, *client.Client, api.Member) (bool, error)

func isPromoted(_ context.Context, _ *client.Client, m api.Member) (bool, error) {
	return m.Role == raft.Voter.String(), nil
}

// isDemoted is false for a learner to which the leader may give a vote at any time.
func isDemoted(ctx context.Context, socket *client.Client, m api.Member) (bool, error) {
	marks, err := socket.List(ctx, agent.DemotedKey(raft.NodeID(m.ID)), client.ListOptions{})
	return m.Role == raft.Learner.String() && len(marks.Items) > 0, err
}

func changeVote(change func(*client.Client, context.Context, string) error, isDone memberTest, state string) func(*flag.FlagSet) action {
	return func(flags *flag.FlagSet) action {
		ifNeeded := ifNeededFlag(flags, "this was done before")
		return func(ctx context.Context, inv *invocation) error {
			return inv.withListedMember(ctx, inv.args[0], *ifNeeded, func(ctx context.Context, socket *client.Client, m api.Member) error {
				if *ifNeeded {
					done, err := isDone(ctx, socket, m)
					if err != nil {
						return err
					}
					if done {
						return inv.memberUnchanged(m, state+" already")
					}
				}
				if err := withLeader(ctx, socket, func() error { return change(socket, ctx, m.ID) }); err != nil {
					return err
				}
				return inv.memberChanged(m, state+" now")
			})
		}
	}
}
