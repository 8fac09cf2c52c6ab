package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var rightHelp = map[access.Right]string{
	access.Read:    "allow reading, listing and watching the keys that begin with `PREFIX`",
	access.Write:   "allow setting and deleting the keys that begin with `PREFIX`",
	access.Lock:    "allow holding the lock `NAME`, and running the cron job of that name",
	access.Object:  "allow every call on the replicated object `NAME`",
	access.Queue:   "allow every call on the queue `NAME`: put, work, list, retry and drop",
	access.Enqueue: "allow only putting jobs into the queue `NAME`",
}

var accessAddCommand = command{
	name: "access add", args: "NAME", min: 1, max: 1, scope: scopeAgent,
	summary: "give a program a socket of its own, with only the rights that it needs",
	details: "The grant applies to this device, and takes effect at once. Each right may be given several times. Repeat the command\n" +
		"to add rights. An empty value removes those of its kind, as in --write= or --propose=false.",
	example: "sudo edgeraft access add pump --group pump --read house/ --write house/pump --lock pump",
	define: func(fs *flag.FlagSet) action {
		change := defineGrantFlags(fs)
		return func(ctx context.Context, inv *invocation) error { return inv.addGrant(ctx, inv.args[0], change) }
	},
}

// defineGrantFlags returns a function that applies the given options once the flags are parsed.
func defineGrantFlags(fs *flag.FlagSet) func(*access.Grant) {
	group := fs.String("group", "", "the `GROUP` that may use the socket, by name or number (default: only root)")
	propose := fs.Bool("propose", false, "allow sending commands, and watching all of them")
	entries := map[access.Right]*[]string{}
	for _, r := range access.Rights() {
		entries[r] = listFlag(fs, string(r), rightHelp[r])
	}
	return func(g *access.Grant) {
		g.Group = *cmp.Or(ifGiven(fs, "group", group), &g.Group)
		g.Propose = *cmp.Or(ifGiven(fs, "propose", propose), &g.Propose)
		for r, given := range entries {
			g.Add(r, *given...)
		}
	}
}

func (inv *invocation) addGrant(ctx context.Context, name string, change func(*access.Grant)) error {
	given := access.Grant{Name: name}
	change(&given)
	if err := given.Validate(); err != nil {
		return usageError{err.Error()}
	}
	store, _, err := inv.grantsOfAgent(ctx)
	if err != nil {
		return err
	}
	grant, err := store.Update(name, change)
	if err != nil {
		return suggestSudo(err)
	}
	state, err := inv.askAccess(ctx, (*client.Client).ReloadAccess)
	if err != nil {
		return fmt.Errorf("the grant is stored, but may not be in force; repeat the command: %w", err)
	}
	if state != nil && !slices.Contains(state.Open, name) {
		return fmt.Errorf("the grant is stored, but has no socket: %s", socketProblem(state, name))
	}
	inv.say("The grant %s allows: %s", name, rightsText(grant))
	inv.say("Start its program with: EDGERAFT_SOCKET=%s", format.Word(store.Socket(name)))
	if state == nil {
		inv.say("The agent is off. It opens the socket when it starts.")
	}
	return nil
}

var accessRemoveCommand = command{
	name: "access remove", args: "NAME", min: 1, max: 1, scope: scopeAgent,
	summary: "remove a program's socket, and close its connections",
	example: "sudo edgeraft access remove pump",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		store, _, err := inv.grantsOfAgent(ctx)
		if err != nil {
			return err
		}
		return suggestSudo(store.Remove(inv.args[0], func() error {
			if _, err := inv.askAccess(ctx, (*client.Client).ReloadAccess); err != nil {
				return fmt.Errorf("the grant is deleted, but its socket may be open; repeat the command: %w", err)
			}
			return nil
		}))
	}),
}

// listedGrant is a row of `access list`.
type listedGrant struct {
	access.Grant
	Socket  string `json:"socket"`
	Problem string `json:"problem,omitempty"`
}

var accessListCommand = command{
	name: "access list", scope: scopeAgent, json: true,
	summary: "list the programs' sockets on this device, with their rights",
	example: "sudo edgeraft access list",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		store, state, err := inv.grantsOfAgent(ctx)
		if err != nil {
			return err
		}
		names, err := store.Names()
		if err != nil {
			return err
		}
		if state != nil { // a socket outlasts a file that was deleted by hand
			names = append(names, state.Open...)
		}
		slices.Sort(names)
		rows := []listedGrant{}
		for _, name := range slices.Compact(names) {
			grant, err := store.Load(name)
			grant.Name = name
			row := listedGrant{Grant: grant, Socket: store.Socket(name), Problem: socketProblem(state, name)}
			if errors.Is(err, fs.ErrNotExist) {
				row.Problem = format.Command("its file was deleted, but its socket is open; type: sudo edgeraft access remove %s", name)
			} else if err != nil && !strings.Contains(row.Problem, err.Error()) {
				row.Problem = err.Error() + "; " + row.Problem
			} else if err := store.CheckGroup(grant); err != nil && row.Problem == "" {
				row.Problem = err.Error() + format.Command("; type: sudo edgeraft access add %s", name)
			}
			rows = append(rows, row)
		}
		return inv.show(map[string]any{"grants": rows}, func() { inv.printGrants(rows) })
	}),
}

func (inv *invocation) printGrants(rows []listedGrant) {
	if len(rows) == 0 {
		inv.say("This device has no grants. To make one, type: sudo edgeraft access add NAME --group GROUP --read PREFIX")
		return
	}
	table := tabwriter.NewWriter(inv.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tGROUP\tSOCKET\tRIGHTS")
	for _, row := range rows {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", format.Printable(row.Name), cmp.Or(row.Group, "-"), format.Printable(row.Socket), rightsText(row.Grant))
	}
	_ = table.Flush() // the output remembers its error
	for _, row := range rows {
		if row.Problem != "" {
			inv.say("%s: %s", format.Printable(row.Name), format.Printable(row.Problem))
		}
	}
}

func rightsText(g access.Grant) string {
	return cmp.Or(format.Printable(format.Words(g.Flags())), "nothing")
}

// socketProblem returns why a stored grant is not in force, or "".
func socketProblem(state *api.Access, name string) string {
	switch {
	case access.CheckName(name) != nil:
		return "this is no name of a grant; rename or delete its file"
	case state == nil:
		return "the agent is off"
	case slices.Contains(state.Open, name) && state.Problems[name] == "":
		return ""
	}
	reason := cmp.Or(state.Problems[name], state.Problems[""], "the agent has not read it")
	return reason + format.Command("; to apply it, type: sudo edgeraft access add %s", name)
}

// grantStore returns the place of the grants that the configuration implies.
func (inv *invocation) grantStore() (grants.Store, error) {
	c, err := inv.config()
	if err != nil {
		return grants.Store{}, err
	}
	return grants.For(inv.from.Path(), c.Socket)
}

// grantsOfAgent is grantStore with the state of the sockets. It refuses a place that the agent does not read.
func (inv *invocation) grantsOfAgent(ctx context.Context) (grants.Store, *api.Access, error) {
	store, err := inv.grantStore()
	if err != nil {
		return store, nil, err
	}
	state, err := inv.askAccess(ctx, (*client.Client).Access)
	switch {
	case err != nil:
		return store, nil, err
	case state == nil || state.Folder == store.Dir:
		return store, state, nil
	case state.Folder == "":
		return store, nil, errors.New("grants are stored beside the configuration file, and this agent reads none")
	}
	return store, nil, fmt.Errorf("this agent reads its grants from %s; name its configuration file with --config", state.Folder)
}

// askAccess returns nil if the agent is off. An agent that hangs still has its sockets, so that is an error.
func (inv *invocation) askAccess(ctx context.Context, question func(*client.Client, context.Context) (api.Access, error)) (*api.Access, error) {
	state, err := call(ctx, inv, question)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return nil, nil
	case client.Code(err) == api.CodeNotFound:
		return nil, errors.New("the running agent is too old for limited sockets; type: sudo systemctl restart edgeraft")
	case err != nil:
		return nil, err
	}
	return &state, nil
}

func suggestSudo(err error) error {
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		return fmt.Errorf("%w; use sudo", err)
	}
	return err
}
