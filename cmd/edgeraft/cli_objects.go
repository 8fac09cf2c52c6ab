package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var objectsListCommand = command{
	name: "objects list", scope: scopeAgent, json: true,
	summary: "list the replicated objects of programs, with their sizes",
	example: "edgeraft objects list",
	define:  withoutFlags(ask((*client.Client).Objects, func(inv *invocation, o api.Objects) { printObjects(inv.stdout, o.Objects) })),
}

var objectsDismissCommand = command{
	name: "objects dismiss", args: "NAME", min: 1, max: 1, scope: scopeAgent,
	summary: "end the findings that the programs of a replicated object have reported",
	details: "This is for a stopped program that is not to run again, and for one that may have lost a change. A stopped program\nthat starts and catches up ends its finding by itself.",
	example: "edgeraft objects dismiss bank",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
			return agent.ClearStopped(ctx, inv.args[0], true)
		})
	}),
}

var objectsDeleteCommand = command{
	name: "objects delete", args: "NAME", min: 1, max: 1, scope: scopeAgent,
	summary: "remove a replicated object with its whole state",
	details: "Its programs stop with an error. The next one that starts begins with its first state. Only a backup brings the\nold state back.",
	example: "edgeraft objects delete bank",
	define: func(fs *flag.FlagSet) action {
		yes := fs.Bool("yes", false, "do not ask")
		return func(ctx context.Context, inv *invocation) error {
			name := inv.args[0]
			o, err := call(ctx, inv, func(agent *client.Client, ctx context.Context) (api.Object, error) { return agent.Object(ctx, name) })
			if err != nil {
				return err
			}
			if !*yes {
				inv.note("this removes the state of %s after %d commands, on all devices", o.Name, o.Number)
				if err := inv.confirm(ctx, name, "--yes"); err != nil {
					return err
				}
			}
			return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
				return agent.Retry(ctx, client.Key{}, func(ctx context.Context, keyed *client.Client) error { return keyed.DeleteObject(ctx, name) })
			})
		}
	},
}

func printObjects(out io.Writer, objects []api.Object) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "OBJECT\tVERSION\tCOMMANDS\tCHECKPOINT\tLATER COMMANDS")
	for _, o := range objects {
		fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%s\n", format.Printable(o.Name), o.Version, o.Number, format.Size(uint64(o.CheckpointBytes)), format.Size(uint64(o.CommandBytes)))
	}
	_ = table.Flush() // out remembers its error
}
