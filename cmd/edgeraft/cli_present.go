package main

import (
	"context"
	"flag"
	"slices"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
)

var presentCommand = command{
	name: "present", args: "KEY VALUE|-", min: 2, max: 2, scope: scopeAgent,
	summary:    "keep a key for as long as this command runs, until Ctrl-C",
	details:    "The key expires when the command or its device dies. Nothing is written to the cards in between.",
	example:    "edgeraft present alive/attic yes",
	checkWords: refuseProgram,
	define: func(fs *flag.FlagSet) action {
		ttl := durationFlag(fs, "ttl", 0, ttlHelp)
		return func(ctx context.Context, inv *invocation) error {
			value, err := inv.argOrInput(1)
			if err != nil {
				return err
			}
			agent, err := inv.agent()
			if err != nil {
				return err
			}
			return held.Present(ctx, agent, inv.args[0], value, held.Options{TTL: *ttl, Report: func(err error) { inv.note("%v", err) }})
		}
	},
}

// refuseProgram catches the form of `lock`. It would show a program as alive that was never started.
func refuseProgram(words []string) error {
	dashes := slices.Index(words, "--")
	if dashes > 0 && dashes+1 < len(words) && isProgram(words[dashes+1]) {
		return usageError{"present runs no command; start it beside your program, as in: edgeraft present KEY VALUE &"}
	}
	return nil
}

// fenceFlags has the flags of a fenced write.
type fenceFlags struct {
	client.Fence
	fs *flag.FlagSet
}

func defineFenceFlags(fs *flag.FlagSet) *fenceFlags {
	f := &fenceFlags{fs: fs}
	fs.StringVar(&f.Lock, "lock", "", "only while the lock with this `NAME` is held with --token")
	indexFlag(fs, "token", 1, "the fencing `TOKEN` of --lock", func(n uint64) { f.Token = n })
	return f
}

// given also counts an empty name, such as that of an unset variable. The agent refuses it.
func (f *fenceFlags) given() bool {
	return f.Fence != client.Fence{} || ifGiven(f.fs, "lock", &f.Lock) != nil
}

func (f *fenceFlags) on(agent *client.Client) *client.Client {
	if !f.given() {
		return agent
	}
	return agent.WithFence(f.Fence)
}
