package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// dataTimeout allows for gigabytes on a slow card.
const dataTimeout = 6 * time.Hour

// withCopies finds the service as `service status` does, and makes its name the first argument.
func (inv *invocation) withCopies(ctx context.Context, do func(context.Context, *client.Client, []replica.DeviceCopy) error) error {
	return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		copies, err := inv.findCopies(ctx, agent)
		if err != nil {
			return err
		}
		return do(ctx, agent, copies)
	})
}

// withSaved is withCopies for a command that only needs saved states. Without a quorum it takes those of this device.
func (inv *invocation) withSaved(ctx context.Context, do func(context.Context, *client.Client, []replica.DeviceCopy) error) error {
	return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		copies, err := inv.findCopies(ctx, agent.WithTimeout(0)) // a longer wait would leave no time for this device's states
		if err == nil {
			return do(ctx, agent, copies)
		}
		if client.Code(err) != api.CodeNoLeader {
			return err
		}
		own, ownErr := replica.OwnCopy(ctx, agent, inv.args[0])
		if ownErr != nil {
			fmt.Fprintln(inv.stderr, "Without a quorum, only the saved states of this device are available. Start its supervisor or `edgeraft lock` first.")
			return err
		}
		own.Error = cmp.Or(own.Error, noQuorumText)
		fmt.Fprintln(inv.stderr, "There is no quorum, so only the saved states of this device are available.")
		return do(ctx, agent, []replica.DeviceCopy{own})
	})
}

const noQuorumText = "unknown without a quorum"

func (inv *invocation) findCopies(ctx context.Context, agent *client.Client) ([]replica.DeviceCopy, error) {
	ctx, cancel := context.WithTimeout(ctx, inv.patience+20*time.Second)
	defer cancel()
	if s, err := inv.cluster(agent).Find(ctx, inv.args[0]); err == nil { // a lock that nobody waits for is no service
		inv.args[0] = s.Name
	}
	return replica.Copies(ctx, agent, inv.args[0])
}

func dateTime(t time.Time) string { return t.Local().Format(time.DateTime) }

func describeCopy(c replica.DeviceCopy) string {
	state := "not current"
	if c.Current {
		state = "current"
	}
	switch {
	case c.Error == noQuorumText:
		state = c.Error
	case c.Error != "":
		state += "; " + c.Error
	case c.Running:
		state = "in use"
	case c.AwaitsChoice:
		state = "its own data, which waits for `edgeraft data use`"
	case !c.Usable:
		state = "empty, incomplete, damaged, or changed from outside"
	case !c.Time.IsZero():
		state += ", as of " + dateTime(c.Time)
	}
	if c.Error == "" && c.Extent.Entries > 0 {
		state += "; " + replica.DescribeExtent(c.Extent, time.Now())
	}
	if c.Trash > 0 {
		state += "; " + format.Size(uint64(c.Trash)) + " of removed files in the trash"
	}
	if !c.Chosen.IsZero() {
		state += "; put in place by `data use`, `restore` or `import` at " + dateTime(c.Chosen)
	}
	return format.Printable(c.DeviceName + ": " + state)
}

var dataUseCommand = command{
	name: "data use", args: "SERVICE MEMBER", min: 2, max: 2, scope: scopeAgent, timeout: serviceTimeout,
	summary: "run a service on the data of one device, although it is not current",
	details: "It names the loss, and asks first. The other devices then copy from this one, and keep the data that only they had.",
	example: "sudo edgeraft data use ha cellar",
	define: func(fs *flag.FlagSet) action {
		yes := fs.Bool("yes", false, "do not ask")
		force := fs.Bool("force", false, "also accept a copy that is empty, incomplete, damaged, or changed from outside")
		return func(ctx context.Context, inv *invocation) error {
			return inv.withCopies(ctx, func(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
				_, m, err := findMember(ctx, agent, inv.args[1])
				if err != nil {
					return err
				}
				chosen := replica.DeviceCopy{Error: "it does not have " + inv.args[0]}
				for _, c := range copies {
					inv.say("%s", describeCopy(c))
					if c.Device == m.ID {
						chosen = c
					}
				}
				switch {
				case chosen.Error != "":
					return fmt.Errorf("%s: %s", m.Name, chosen.Error)
				case !chosen.Usable && !*force:
					return fmt.Errorf("%s has no whole copy, so nothing was changed; --force starts the service on it anyway", m.Name)
				}
				return inv.useCopy(ctx, agent, chosen, *force, *yes)
			})
		}
	},
}

func (inv *invocation) useCopy(ctx context.Context, agent *client.Client, c replica.DeviceCopy, force, yes bool) error {
	name := inv.args[0]
	device := format.Printable(c.DeviceName)
	switch {
	case c.Running:
		inv.say("%s keeps its data, which replaces the files of the other devices.", name)
		if force {
			inv.say("If all of %s is stopped on %s now and waits for you, its next start counts even on an empty folder.", name, device)
		}
	case c.Time.IsZero() || c.ID == "":
		inv.say("%s will lose all data that %s lacks.", name, device)
	default:
		inv.say("%s will lose all changes since %s (%s ago).", name, dateTime(c.Time), format.Duration(time.Since(c.Time)))
	}
	if err := inv.confirmData(ctx, yes); err != nil {
		return err
	}
	if err := replica.Choose(ctx, agent, name, c.Device, replica.Choice{Force: force}); err != nil {
		return err
	}
	inv.say("%s now has the current data of %s. See: edgeraft service status %[2]s", device, name)
	if c.Running {
		return nil // its data is as it was
	}
	return inv.cluster(agent).ForgetFailures(ctx, name)
}

func (inv *invocation) confirmData(ctx context.Context, yes bool) error {
	if yes {
		return nil
	}
	return inv.confirm(ctx, inv.args[0], "--yes")
}

var dataForgetCommand = command{
	name: "data forget", args: "NAME", min: 1, max: 1, scope: scopeAgent,
	summary: "let a lock be taken without --data again",
	details: "The cluster forgets which devices have the current data. No file is changed. Stop `edgeraft lock` on all devices first.\n" +
		"For a service, type instead: sudo edgeraft service add SERVICE --data=",
	example: "edgeraft data forget boiler",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.withCopies(ctx, func(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
			for _, c := range copies {
				if c.Error == "" {
					return fmt.Errorf("%s still has %s with --data; stop it there first", c.DeviceName, inv.args[0])
				}
			}
			if err := agent.ForgetData(ctx, inv.args[0]); err != nil {
				return err
			}
			inv.say("Any device may now take %s, with the files that it has.", inv.args[0])
			return nil
		})
	}),
}
