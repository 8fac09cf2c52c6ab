package main

import (
	"context"
	"fmt"
	"io"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var serviceStatusCommand = command{
	name: "service status", args: "[SERVICE]", max: 1, scope: scopeAgent, json: true,
	summary: "show where each service runs, and whether its standbys are ready",
	example: "edgeraft service status\nedgeraft service status redis-server",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		if len(inv.args) > 0 {
			return inv.withService(ctx, func(c control.Cluster, ctx context.Context, s api.Service) error {
				s = c.WithChecks(ctx, c.Quoted(ctx, s))[0]
				return inv.show(s, func() { printService(inv.stdout, s) })
			})
		}
		status, err := call(ctx, inv, func(agent *client.Client, ctx context.Context) (api.Status, error) {
			status, err := inv.cluster(agent).Status(ctx)
			for i, s := range status.Services {
				status.Services[i] = inv.cluster(agent).Quoted(ctx, s)
			}
			status.Services = inv.cluster(agent).WithChecks(ctx, status.Services...)
			return status, err
		})
		if err != nil {
			return err
		}
		return inv.show(map[string][]api.Service{"services": status.Services}, func() {
			if len(status.Services) == 0 {
				inv.say("The cluster has no services. To define one: sudo edgeraft service add SERVICE")
			}
			for _, s := range status.Services {
				printService(inv.stdout, s)
			}
		})
	}),
}

func printService(out io.Writer, s api.Service) {
	line := func(text string, args ...any) { fmt.Fprintln(out, format.Printable(fmt.Sprintf(text, args...))) }
	line("%s: %s", s.Name, service.Describe(s))
	for _, b := range s.Standbys {
		ready := "ready"
		if b.Data != nil {
			ready += ", " + service.DescribeProgress(*b.Data)
		}
		switch {
		case !b.Ready:
			line("  %s: not ready: %s", b.DeviceName, b.Reason)
			if s.Spec != nil && b.Failed {
				line("    It is ready again when edgeraft sees a repair, or after you type there: sudo edgeraft service add %s", s.Name)
			}
		case b.Differs != "":
			line("  %s: %s, but goes last: %s", b.DeviceName, ready, b.Differs)
		case b.Version != "" && s.Version != "" && b.Version != s.Version:
			line("  %s: %s, with %s in place of %s", b.DeviceName, ready, b.Version, s.Version)
		default:
			line("  %s: %s", b.DeviceName, ready)
		}
	}
	if len(s.Standbys) == 0 {
		line("  no standby")
	}
	if s.NoLease != "" {
		line("  --fast has no effect on %s, so a failover takes the TTL: %s", s.DeviceName, s.NoLease)
	}
	for _, w := range s.Warnings {
		line("  warning on %s: %s", w.DeviceName, w.Text)
	}
	if s.Spec == nil {
		return
	}
	if flags := service.Flags(*s.Spec); len(flags) > 0 {
		line("  options: %s", format.Words(flags))
	}
}
