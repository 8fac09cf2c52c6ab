//lint:file-ignore SA1019 This file serves the deprecated flags.

package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// unlisted is the usage text of a flag that the help leaves out.
const unlisted = ""

// addDeprecatedFlags adds the flags that the command had in release 0.1, and returns an action that
// serves them. docs/reference/older-releases.md lists them.
func (inv *invocation) addDeprecatedFlags(fs *flag.FlagSet, act action) action {
	name := inv.command.name
	if inv.command.scope.settings() || name == "keygen" || name == "recover" {
		for _, s := range config.Accepted() {
			if fs.Lookup(s.FlagName()) == nil {
				fs.Func(s.FlagName(), unlisted, inv.settingFlag(s))
			}
		}
	}
	switch name {
	case "demo":
		fs.Bool("no-mdns", false, unlisted)
		fs.Bool("verbose", false, unlisted)
	case "log dump":
		fs.Bool("json", false, unlisted) // it prints nothing else
	case "status":
		return withWatch(fs, act)
	case "join":
		return withKeyArgument(fs, act)
	case "keygen":
		fs.StringVar(&inv.from.File, "config", "", unlisted)
		fs.Var((*duration)(&inv.timeout), "timeout", unlisted)
		return withRotation(fs, act)
	}
	return act
}

func isOn(fs *flag.FlagSet, name string) bool { return fs.Lookup(name).Value.String() == "true" }

// minInterval keeps status --watch from being a load of its own.
const minInterval = 100 * time.Millisecond

func withWatch(fs *flag.FlagSet, once action) action {
	watch := fs.Bool("watch", false, unlisted)
	interval := durationFlag(fs, "interval", 2*time.Second, unlisted)
	return func(ctx context.Context, inv *invocation) error {
		switch {
		case *interval < minInterval:
			return usageError{fmt.Sprintf("--interval must be at least %v", minInterval)}
		case *watch:
			return inv.watchStatus(ctx, *interval, isOn(fs, "verbose"))
		}
		return once(ctx, inv)
	}
}

// watchStatus prints the status until ctx ends, also across restarts of the agent.
func (inv *invocation) watchStatus(ctx context.Context, interval time.Duration, verbose bool) error {
	const clearScreen = "\x1b[H\x1b[2J"
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for first := true; inv.stdout.err == nil; first = false {
		status, err := call(ctx, inv, func(c *client.Client, ctx context.Context) (api.Status, error) {
			defer c.Close()
			return c.Status(ctx)
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && first:
			return err
		case inv.json:
		case isTerminal(inv.stdout):
			fmt.Fprint(inv.stdout, clearScreen)
		case !first:
			inv.say("")
		}
		if err != nil {
			inv.note("%v", err)
		} else if err := inv.showStatus(status, verbose); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// withKeyArgument serves join KEY and join --add.
func withKeyArgument(fs *flag.FlagSet, join action) action {
	add := fs.Bool("add", false, unlisted)
	return func(ctx context.Context, inv *invocation) error {
		file := fs.Lookup("file").Value
		if len(inv.args) > 0 {
			if file.String() != "" {
				return usageError{"give the invitation once: as --file, or on standard input"}
			}
			if inv.args[0] != "-" {
				inv.note("warning: other users of this device can read an argument; give the invitation on standard input or as --file")
				inv.invitation = &inv.args[0]
			}
			if err := file.Set("-"); err != nil { // without a file, --as-new keeps the present invitation
				return err
			}
		}
		if !*add {
			return join(ctx, inv)
		}
		if isOn(fs, "replace-key") || isOn(fs, "as-new") {
			return usageError{"--add, --replace-key and --as-new do different things; give one of them"}
		}
		key, err := inv.readInvitation(ctx, file.String())
		if err != nil {
			return err
		}
		return inv.changeKeys(ctx, api.KeyChange{Action: api.KeyAdd, Key: key.Text()})
	}
}

// withRotation serves the flags of keygen.
func withRotation(fs *flag.FlagSet, printKey action) action {
	out := fs.String("out", "", unlisted)
	force := fs.Bool("force", false, unlisted)
	rotate := fs.Bool("rotate", false, unlisted)
	drop := fs.Bool("drop-old", false, unlisted)
	return func(ctx context.Context, inv *invocation) error {
		switch {
		case *rotate && *drop, (*rotate || *drop) && *out != "":
			return usageError{"--rotate, --drop-old and --out do different things; give one of them"}
		case *rotate:
			inv.note("warning: every member gets the new invitation; to shut one out, type: sudo edgeraft members remove --stolen NAME")
			return inv.changeKeys(ctx, api.KeyChange{Action: api.KeyRotate})
		case *drop:
			return inv.changeKeys(ctx, api.KeyChange{Action: api.KeyDropOld, Force: *force})
		case *out == "":
			return printKey(ctx, inv)
		}
		if err := seal.WriteKeyFile(*out, seal.NewKey(), *force); err != nil {
			return err
		}
		return inv.show(map[string]string{"file": *out}, func() { inv.say("Wrote a new invitation to %s.", format.Printable(*out)) })
	}
}

// changeKeys takes a step of a rotation: through the agent if one runs, and otherwise in its files.
func (inv *invocation) changeKeys(ctx context.Context, change api.KeyChange) error {
	changed, err := call(ctx, inv, func(c *client.Client, ctx context.Context) (api.KeyChanged, error) {
		return c.ChangeKeys(ctx, change)
	})
	if isAbsent(err) {
		var c config.Config
		if c, err = inv.localConfig(); err == nil {
			changed, err = agent.ChangeKeysOffline(ctx, c, change)
		}
	}
	if err != nil {
		return err
	}
	return inv.show(changed, func() {
		if changed.Key != "" {
			inv.say("New key: %s", format.Printable(changed.Key))
		}
		inv.say("This device accepts only the invitation %s, and passes it to the other members.", format.Printable(changed.Keys.Preferred))
	})
}
