package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/compat/unit"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var serviceCommand = command{
	name: "service", scope: scopeNone,
	summary: "list the systemd services of this device that are under locks",
	example: "edgeraft service",
	define: withoutFlags(func(_ context.Context, inv *invocation) error {
		names := unit.Locked()
		if len(names) == 0 {
			inv.say("No service of this device is under a lock. To change that: sudo edgeraft service add SERVICE")
		}
		for _, name := range names {
			status, err := unit.Status(name)
			if err != nil {
				return err
			}
			flags := unit.Flags(name)
			for i := range flags {
				flags[i] = format.Word(flags[i])
			}
			inv.say("%s\t%s\t%s", format.Printable(name), format.Printable(status), strings.Join(flags, " "))
		}
		return nil
	}),
}

var serviceAddCommand = command{
	name: "service add", args: "SERVICE", min: 1, max: 1, scope: scopeAgent,
	summary: "run an existing systemd service on one device at a time",
	details: "Type the same on every device that has the service. One runs it, the others wait. If that device dies, another one\n" +
		"takes over. The unit file stays as it is: a small file beside it runs the service under `edgeraft lock`.\n" +
		"To add an option later, type the command with this option. The others stay. An empty value removes one: --ip= (for the TTL: --ttl=0s)",
	example: "sudo edgeraft service add zigbee2mqtt\nsudo edgeraft service add zigbee2mqtt --ip 192.168.1.5/24",
	define: func(fs *flag.FlagSet) action {
		lock := defineLockFlags(fs)
		return func(ctx context.Context, inv *invocation) error {
			if err := needRoot(inv); err != nil {
				return err
			}
			u, err := unit.Find(inv.args[0])
			if err != nil {
				return err
			}
			if lock.Prefer != "" {
				if err := inv.withMember(ctx, lock.Prefer, func(_ context.Context, _ *client.Client, m api.Member) error {
					lock.Prefer = cmp.Or(m.Name, m.ID) // an abbreviation would have no effect
					return nil
				}); err != nil {
					return err
				}
			}
			keepFlags(fs, unit.Flags(u.Name))
			if err := lock.check(); err != nil {
				return err
			}
			l, locks, err := inv.unitLock(ctx)
			if err != nil {
				return err
			}
			l.TTL, l.Address = lock.TTL, lock.ip != ""
			handedOn := flag.NewFlagSet("", flag.ContinueOnError)
			defineLockFlags(handedOn)
			fs.Visit(func(f *flag.Flag) {
				if handedOn.Lookup(f.Name) != nil && f.Value.String() != f.DefValue {
					l.Flags = append(l.Flags, "--"+f.Name+"="+f.Value.String())
				}
			})
			return inv.addService(u, l, locks)
		}
	},
}

// keepFlags sets the flags of an earlier `service add` that are not given now.
func keepFlags(fs *flag.FlagSet, earlier []string) {
	given := map[string]bool{}
	fs.Visit(func(f *flag.Flag) { given[f.Name] = true })
	for _, e := range earlier {
		if name, value, _ := strings.Cut(strings.TrimLeft(e, "-"), "="); !given[name] {
			_ = fs.Set(name, value) // the value was valid before
		}
	}
}

func (inv *invocation) addService(u *unit.Unit, l unit.Lock, locks []api.Lock) error {
	text, err := u.DropIn(l)
	if err != nil {
		return err
	}
	path, err := u.Add(text)
	if err != nil {
		return err
	}
	// A service that is stopped here would never take over. If a device has the lock, the service can
	// safely start here: it waits. Otherwise it may still run without a lock on another device.
	held := func(x api.Lock) bool { return x.Name == u.Name && x.State == api.LockHeld }
	starts := !u.Active && slices.ContainsFunc(locks, held)
	if starts {
		if err := u.Start(); err != nil {
			return u.Restore(err)
		}
	}
	status, err := unit.Status(u.Name)
	if err == nil && strings.HasPrefix(status, runner.NoAgent) {
		err = errors.New("the unit hides the socket of the agent from it, or forbids its use")
	}
	if err != nil {
		return u.Restore(err)
	}
	if starts && u.Disabled {
		if err := u.Enable(); err != nil {
			return err
		}
	}
	name := format.Printable(u.Name)
	inv.say("%s runs on one device at a time now. This was written to %s:\n", name, path)
	for line := range strings.Lines(text) {
		inv.say("%s", strings.TrimRight("  "+format.Printable(strings.TrimSpace(line)), " "))
	}
	if u.Active || starts {
		inv.say("\nIts state on this device: %s", format.Printable(status))
	}
	switch {
	case starts:
	case u.Disabled:
		inv.say("\nIt does not start when this device boots. If it runs on no other device now, type: sudo systemctl enable --now %s", name)
	case !u.Active:
		inv.say("\nIt is stopped on this device. If it runs on no other device now, type: sudo systemctl start %s", name)
	}
	inv.say("\nNow type the same on each other device that has %s. To see where it runs: edgeraft locks", name)
	return nil
}

// unitLock returns the options of the drop-in that depend on the agent, and the present locks.
func (inv *invocation) unitLock(ctx context.Context) (l unit.Lock, locks []api.Lock, err error) {
	if l.Program, err = os.Executable(); err != nil {
		return l, nil, fmt.Errorf("find this program: %w", err)
	}
	c, err := inv.config()
	if err != nil {
		return l, nil, err
	}
	l.Socket = c.Socket
	all, err := call(ctx, inv, (*client.Client).Locks)
	if err != nil {
		return l, nil, err
	}
	info, err := os.Stat(l.Socket)
	if err != nil {
		return l, nil, fmt.Errorf("find the group of the socket: %w", err)
	}
	l.Group = strconv.FormatUint(uint64(info.Sys().(*syscall.Stat_t).Gid), 10)
	if group, err := user.LookupGroupId(l.Group); err == nil {
		l.Group = group.Name
	}
	return l, all.Locks, nil
}

var serviceRemoveCommand = command{
	name: "service remove", args: "SERVICE", min: 1, max: 1, scope: scopeNone,
	summary: "restore a systemd service that is under a lock",
	details: "This also stops the service on this device, because it may run on another one.",
	example: "sudo edgeraft service remove zigbee2mqtt",
	define: withoutFlags(func(_ context.Context, inv *invocation) error {
		if err := needRoot(inv); err != nil {
			return err
		}
		u, broken := unit.Find(inv.args[0])
		if u == nil || broken != nil && !u.Locked() {
			return broken
		}
		name := format.Printable(u.Name)
		if !u.Locked() {
			return fmt.Errorf("%s is under no lock; see: edgeraft service", name)
		}
		path, err := u.Remove()
		if err != nil {
			return err
		}
		if broken != nil { // the service was uninstalled
			inv.say("%s was deleted.", path)
			return nil
		}
		inv.say("%s is as it was before, and stopped on this device. %s was deleted.", name, path)
		inv.say("To start it without a lock: sudo systemctl start %s", name)
		if !u.Disabled {
			inv.say("It also starts at the next boot. Where it should not: sudo systemctl disable %s", name)
		}
		return nil
	}),
}

func needRoot(inv *invocation) error {
	if inv.from.Host.Root {
		return nil
	}
	return errors.New("only root may change services: sudo edgeraft " + inv.command.name + " " + inv.args[0])
}
