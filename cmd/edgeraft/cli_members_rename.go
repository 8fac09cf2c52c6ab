package main

import (
	"context"
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var membersRenameCommand = command{
	name: "members rename", args: "[MEMBER] NAME", min: 1, max: 2, scope: scopeAgent, json: true,
	summary: "give a member another name",
	details: "Without MEMBER it renames this device. If the member has that name already, it succeeds and changes nothing.",
	example: "edgeraft members rename attic\nedgeraft members rename k3jd72mq attic",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		name := inv.args[len(inv.args)-1]
		return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
			members, err := listMembers(ctx, agent, true)
			if err != nil {
				return err
			}
			m, err := memberOrSelf(members, inv.args[:len(inv.args)-1])
			if i := slices.IndexFunc(members, func(m api.Member) bool { return m.Name == name }); i >= 0 && errors.Is(err, service.ErrNoMember) {
				return inv.memberUnchanged(members[i], "has this name already, and no member has the old one")
			}
			if err != nil {
				return err
			}
			if m.Name == name {
				return inv.memberUnchanged(m, "has this name already")
			}
			if err := agent.RenameMember(ctx, m.ID, name); err != nil {
				return err
			}
			return inv.memberChanged(m, "is called "+format.Printable(name)+" now")
		})
	}),
}

func memberOrSelf(members []api.Member, arg []string) (api.Member, error) {
	if len(arg) > 0 {
		return service.PickMember(members, arg[0])
	}
	i := slices.IndexFunc(members, func(m api.Member) bool { return m.Self })
	if i < 0 {
		return api.Member{}, errors.New("this device is no member; see: edgeraft status")
	}
	return members[i], nil
}
