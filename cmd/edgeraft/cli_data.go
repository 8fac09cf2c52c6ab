package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// dataTimeout allows for gigabytes on a slow card.
const dataTimeout = 6 * time.Hour

var dataListCommand = command{
	name: "data list", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, json: true, timeout: serviceTimeout,
	summary: "list the copies of a service's data, and their restore points",
	example: "sudo edgeraft data list ha",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.withCopies(ctx, func(_ context.Context, _ *client.Client, copies []replica.DeviceCopy) error {
			return inv.show(map[string]any{"copies": copies}, func() {
				for _, c := range copies {
					inv.say("%s", describeCopy(c))
					for _, p := range c.Points {
						inv.say("  restore point: %s", dateTime(p.Time))
					}
					if c.Kept != "" {
						inv.say("  kept files: %s", format.Printable(c.Kept))
					}
				}
			})
		})
	}),
}

func (inv *invocation) withCopies(ctx context.Context, do func(context.Context, *client.Client, []replica.DeviceCopy) error) error {
	return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		asking, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		copies, err := replica.Copies(asking, agent, inv.args[0])
		if err != nil {
			return err
		}
		return do(ctx, agent, copies)
	})
}

func dateTime(t time.Time) string { return t.Local().Format(time.DateTime) }

func describeCopy(c replica.DeviceCopy) string {
	state := "not current"
	if c.Current {
		state = "current"
	}
	switch {
	case c.Error != "":
		state += "; " + c.Error
	case c.Running:
		state = "in use"
	case !c.Usable:
		state = "empty, incomplete, or changed from outside"
	case !c.Time.IsZero():
		state += ", as of " + dateTime(c.Time)
	}
	return format.Printable(c.DeviceName + ": " + state)
}

var dataUseCommand = command{
	name: "data use", args: "SERVICE MEMBER", min: 2, max: 2, scope: scopeAgent, timeout: serviceTimeout,
	summary: "run a service on the data of one device, although it is not current",
	details: "It names the loss, and asks first. The other devices then copy from this one, and keep the files that only they had.",
	example: "sudo edgeraft data use ha cellar",
	define: func(fs *flag.FlagSet) action {
		yes := fs.Bool("yes", false, "do not ask")
		force := fs.Bool("force", false, "also accept a copy that is empty, incomplete, or changed from outside")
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
				return inv.chooseCopy(ctx, agent, chosen, replica.Choice{Force: *force}, *yes)
			})
		}
	},
}

func (inv *invocation) chooseCopy(ctx context.Context, agent *client.Client, c replica.DeviceCopy, choice replica.Choice, yes bool) error {
	name := inv.args[0]
	device := format.Printable(c.DeviceName)
	switch {
	case c.Running:
		inv.say("%s keeps its data, which replaces the files of the other devices.", name)
	case c.Time.IsZero() || c.ID == "":
		inv.say("%s will lose all data that %s lacks.", name, device)
	default:
		inv.say("%s will lose all changes since %s (%s ago).", name, dateTime(c.Time), format.Duration(time.Since(c.Time)))
	}
	if !yes {
		if err := inv.confirm(ctx, name, "--yes"); err != nil {
			return err
		}
	}
	if err := replica.Choose(ctx, agent, name, c.Device, choice); err != nil {
		return err
	}
	inv.say("%s now has the current data of %s. See: edgeraft service status %[2]s", device, name)
	return nil
}

var dataRestoreCommand = command{
	name: "data restore", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, timeout: dataTimeout,
	summary: "take the data of a service back to an earlier time",
	details: "It finds the newest restore point up to that time, and asks first. The service then restarts on the standby that has\n" +
		"the point. That ends the other restore points of this standby, so if in doubt, choose the earlier time.",
	example: "sudo edgeraft data restore ha --at \"2h ago\"\nsudo edgeraft data restore ha --at \"2026-03-01 14:00\"",
	define: func(fs *flag.FlagSet) action {
		when := fs.String("at", "", "the `TIME`, such as \"2h ago\" or \"2026-03-01 14:00\"")
		yes := fs.Bool("yes", false, "do not ask")
		return func(ctx context.Context, inv *invocation) error {
			at, err := parsePast(*when, time.Now())
			if err != nil {
				return err
			}
			return inv.withCopies(ctx, func(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
				on, point, ok := replica.PointAt(copies, at)
				if !ok {
					return fmt.Errorf("no device has a restore point up to %s; see: edgeraft data list %s", dateTime(at), inv.args[0])
				}
				on.Time = point.Time
				return inv.chooseCopy(ctx, agent, on, replica.Choice{Point: point.Number}, *yes)
			})
		}
	},
}

func parsePast(text string, now time.Time) (time.Time, error) {
	if age, ok := strings.CutSuffix(text, " ago"); ok {
		if d, err := parse.Duration(age); err == nil && d >= 0 {
			return now.Add(-d), nil
		}
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil && !at.After(now) {
			return at, nil
		}
	}
	return now, usageError{fmt.Sprintf(`--at needs a past time, such as "2h ago" or "2026-03-01 14:00", not %q`, text)}
}

var dataExportCommand = command{
	name: "data export", args: "SERVICE FILE", min: 2, max: 2, scope: scopeAgent, timeout: dataTimeout,
	summary: "write one consistent version of a running service's data to a tar file",
	details: "It works on any device, and needs room for the data twice beside FILE. FILE is replaced only by a whole archive.",
	example: "sudo edgeraft data export ha ha.tar",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
			err := exportData(ctx, agent, inv.args[0], inv.args[1])
			if err == nil {
				inv.say("The data of %s is in %s.", inv.args[0], format.Printable(inv.args[1]))
			}
			return err
		})
	}),
}

func exportData(ctx context.Context, agent *client.Client, name, target string) error {
	if info, err := os.Lstat(target); target == "-" || (err == nil && !info.Mode().IsRegular()) {
		return usageError{target + " is not a regular file"}
	}
	dir, err := existingFolder(filepath.Dir(target))
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp(dir, ".edgeraft-export-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	file, err := os.CreateTemp(scratch, "archive")
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	if err := errors.Join(replica.Export(ctx, agent, name, scratch, out), out.Flush(), file.Sync(), file.Close()); err != nil {
		return err
	}
	return errors.Join(os.Rename(file.Name(), target), smallfile.SyncDir(dir))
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
			err := agent.ForgetData(ctx, inv.args[0])
			if err == nil {
				inv.say("Any device may now take %s, with the files that it has.", inv.args[0])
			}
			return err
		})
	}),
}
