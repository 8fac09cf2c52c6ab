package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/raft"
)

var membersListCommand = command{
	name: "members list", scope: scopeAgent, json: true,
	summary: "list the members of the cluster",
	example: "edgeraft members list",
	define:  withoutFlags(ask((*client.Client).Members, func(inv *invocation, m api.Members) { printMembers(inv.stdout, m.Members) })),
}

var membersAddCommand = command{
	name: "members add", args: "ID", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "admit a device as a learner",
	details: "`edgeraft status` on the members shows the ID of a device that wants to join. Without this command, a device with the\n" +
		"invitation can join only for an hour after `init`, and for 15 minutes after `invite`.",
	example: "edgeraft members add k3jd72mqpa4xw5ze --name attic",
	define: func(fs *flag.FlagSet) action {
		name := fs.String("name", "", "a `LABEL` for people")
		ifNeeded := ifNeededFlag(fs, "the device is a member")
		return func(ctx context.Context, inv *invocation) error {
			id := inv.args[0]
			if !raft.NodeID(id).Valid() {
				return usageError{fmt.Sprintf("%q is not the ID of a device: it has %d characters of a-z and 2-7", id, raft.NodeIDLen)}
			}
			return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
				if *ifNeeded {
					members, err := listMembers(ctx, agent, true)
					if err != nil {
						return err
					}
					if i := slices.IndexFunc(members, func(m api.Member) bool { return m.ID == id }); i >= 0 {
						return inv.memberUnchanged(members[i], "is a member already")
					}
				}
				if err := agent.AddMember(ctx, id, *name); err != nil {
					return err
				}
				return inv.memberChanged(api.Member{ID: id, Name: *name}, "is a learner now")
			})
		}
	},
}

var membersRemoveCommand = command{
	name: "members remove", args: "MEMBER", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "take a device out of the cluster",
	details: "It asks first if the device has the only current copy of a service's data.\n\n--stolen is for a device that somebody else may have. All members refuse it at once, even if it leads or if there is\n" +
		"no quorum, and the old invitation no longer works. `edgeraft members add` lets the device in again.\n" +
		"Then the command lists the devices that joined lately, because a thief can let others in.",
	example: "edgeraft members remove attic\nedgeraft members remove k3jd72mq\nsudo edgeraft members remove --stolen attic",
	define: func(flags *flag.FlagSet) action {
		stolen := flags.Bool("stolen", false, "shut the device out at once, and replace the invitation")
		yes := flags.Bool("yes", false, "do not ask")
		since := durationFlag(flags, "since", 7*24*time.Hour, "with --stolen: list the devices that joined within the last `TIME`")
		ifNeeded := ifNeededFlag(flags, "there is no such member")
		return func(ctx context.Context, inv *invocation) error {
			if *stolen && *ifNeeded {
				return usageError{"a device that is no member may still have the invitation, so --stolen is always needed; leave out --if-needed, and give the ID"}
			}
			if *stolen {
				return inv.do(ctx, func(ctx context.Context, agent *client.Client) error { return inv.shutOut(ctx, agent, *since) })
			}
			var m api.Member
			var stranded bool
			err := inv.withListedMember(ctx, inv.args[0], *ifNeeded, func(ctx context.Context, agent *client.Client, found api.Member) (err error) {
				m = found
				stranded, err = inv.warnStranded(ctx, agent, m)
				return err
			})
			if *ifNeeded && errors.Is(err, service.ErrNoMember) {
				return inv.show(memberOutcome{Unchanged: true}, func() { inv.say("There is no member %q.", inv.args[0]) })
			}
			if err == nil && stranded && !*yes {
				err = inv.confirm(ctx, cmp.Or(m.Name, m.ID), "--yes")
			}
			if err != nil {
				return err
			}
			return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
				if err := agent.RemoveMember(ctx, m.ID); err != nil {
					return err
				}
				return inv.memberChanged(m, "is no member any more")
			})
		}
	},
}

// shutOut removes a stolen device. An ID may also name a device that is no member any more.
func (inv *invocation) shutOut(ctx context.Context, agent *client.Client, since time.Duration) error {
	members, m, err := findMember(ctx, agent, inv.args[0])
	if err != nil {
		if members == nil || !raft.NodeID(inv.args[0]).Valid() {
			return err
		}
		m = api.Member{ID: inv.args[0]}
	}
	err = agent.ShutOut(ctx, m.ID)
	if err == nil {
		err = inv.memberChanged(m, "is shut out by all members, and the invitation was replaced")
	}
	if !inv.json {
		inv.listNew(members, m.ID, since)
	}
	asking, cancel := context.WithTimeout(ctx, strandedTimeout)
	defer cancel()
	if _, err := inv.warnStranded(asking, agent, m); err != nil {
		inv.note("it may have had the only current copy of a service's data; see: edgeraft service status")
	}
	return err
}

// strandedTimeout limits the question for the copies of the data after a shut-out, which needs no quorum.
const strandedTimeout = 2 * time.Second

// warnStranded names the services whose only current data is on a member, and reports whether there are any.
func (inv *invocation) warnStranded(ctx context.Context, agent *client.Client, m api.Member) (bool, error) {
	stranded, err := inv.cluster(agent).StrandedBy(ctx, m.ID)
	for _, k := range stranded {
		inv.note("%s", k.Warning(cmp.Or(m.Name, m.ID)))
	}
	return len(stranded) > 0, err
}

// listNew prints the members that joined lately. The thief may have invited them.
func (inv *invocation) listNew(members []api.Member, stolen string, since time.Duration) {
	for _, m := range members {
		if m.JoinedMS == nil || m.Self || m.ID == stolen {
			continue
		}
		if ago := time.Duration(*m.JoinedMS) * time.Millisecond; ago <= since {
			inv.say("%s joined %s ago. If you do not know it, type: sudo edgeraft members remove --stolen %s",
				format.Printable(cmp.Or(m.Name, m.ID)), format.Duration(ago), m.ID)
		}
	}
}

var membersTransferCommand = command{
	name: "members transfer", args: "[MEMBER]", max: 1, scope: scopeAgent, json: true,
	summary: "hand leadership to another voter",
	details: "Without MEMBER the leader chooses.",
	example: "edgeraft members transfer\nedgeraft members transfer attic",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
			members, to, err := findMember(ctx, agent, inv.args...)
			if err != nil {
				return err
			}
			var id string
			err = withLeader(ctx, agent, func() (err error) {
				id, err = agent.Transfer(ctx, to.ID)
				return err
			})
			if err != nil {
				return err
			}
			leader := api.Member{ID: id}
			for _, m := range members {
				if m.ID == id {
					leader = m
				}
			}
			return inv.memberChanged(leader, "leads now")
		})
	}),
}

// withMember calls do with the member that text names.
func (inv *invocation) withMember(ctx context.Context, text string, do func(context.Context, *client.Client, api.Member) error) error {
	return inv.withListedMember(ctx, text, false, do)
}

// withListedMember is withMember with the argument current of listMembers.
func (inv *invocation) withListedMember(ctx context.Context, text string, current bool, do func(context.Context, *client.Client, api.Member) error) error {
	return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		members, err := listMembers(ctx, agent, current)
		if err != nil {
			return err
		}
		m, err := service.PickMember(members, text)
		if err != nil {
			return err
		}
		return do(ctx, agent, m)
	})
}

// findMember returns all members, and the member that the argument names. The argument may be absent.
func findMember(ctx context.Context, agent control.Observer, arg ...string) (all []api.Member, m api.Member, err error) {
	members, err := agent.Members(ctx)
	if err == nil && len(arg) > 0 {
		m, err = service.PickMember(members.Members, arg[0])
	}
	return members.Members, m, err
}

// listMembers returns the members. A command that may do nothing because of the list needs the current
// one, which takes a quorum.
func listMembers(ctx context.Context, agent *client.Client, current bool) ([]api.Member, error) {
	if current {
		if err := catchUp(ctx, agent); err != nil {
			return nil, err
		}
	}
	members, err := agent.Members(ctx)
	return members.Members, err
}

// memberOutcome is the JSON of a command on a member.
type memberOutcome struct {
	ID        string `json:"id"`
	Unchanged bool   `json:"unchanged,omitempty"`
}

func (inv *invocation) memberChanged(m api.Member, outcome string) error {
	return inv.show(memberOutcome{ID: m.ID}, func() { inv.sayOfMember(m, outcome) })
}

func (inv *invocation) memberUnchanged(m api.Member, state string) error {
	return inv.show(memberOutcome{ID: m.ID, Unchanged: true}, func() { inv.sayOfMember(m, state) })
}

func (inv *invocation) sayOfMember(m api.Member, outcome string) {
	label := format.Printable(m.ID)
	if m.Name != "" {
		label = fmt.Sprintf("%s (%s)", format.Printable(m.Name), label)
	}
	inv.say("%s %s.", label, outcome)
}
