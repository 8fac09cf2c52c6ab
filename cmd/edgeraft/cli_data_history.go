package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

var dataListCommand = command{
	name: "data list", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, json: true, timeout: serviceTimeout,
	summary: "list the copies of a service's data, and the saved states on all devices",
	example: "sudo edgeraft data list ha",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.withSaved(ctx, func(_ context.Context, _ *client.Client, copies []replica.DeviceCopy) error {
			history := replica.AllSaved(copies)
			return inv.show(map[string]any{"copies": copies, "history": append([]replica.Saved{}, history...)}, func() {
				for _, c := range copies {
					inv.say("%s", describeCopy(c))
				}
				inv.printHistory(history)
			})
		})
	}),
}

func (inv *invocation) printHistory(history []replica.Saved) {
	if len(history) == 0 {
		inv.say("No state is saved yet.")
		return
	}
	table := tabwriter.NewWriter(inv.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nID\tTIME\tDEVICE\tSIZE\tREASON")
	for _, s := range history {
		size := "-"
		if s.Size > 0 {
			size = format.Size(uint64(s.Size))
		}
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%s\n", s.ID, dateTime(s.Time), format.Printable(s.DeviceName), size, describeReason(s))
	}
	_ = table.Flush() // like any other line that cannot be printed
}

var reasonTexts = map[packstore.Reason]string{
	packstore.Routine:  "restore point",
	packstore.Deletion: "restore point, before a file was removed or emptied",
	packstore.Takeover: "restore point, before the service started there",
	packstore.Failover: "last state before a failover",
	packstore.Damaged:  "damaged by the card, before its repair",
	packstore.Imported: "imported archive",
	packstore.Replaced: "before `data use`, `data restore` or `data import`",
	packstore.Initial:  "the files that the device had before it became a standby",
	packstore.OwnData:  "the device's own data",
	packstore.Edited:   "files that were changed by hand, and not used",
	packstore.Suspect:  "before the holder lost or changed files, perhaps by a fault of its card",
}

func describeReason(s replica.Saved) string {
	if s.Reason == packstore.Unreadable {
		return "LOST: the card has destroyed this state; drop it"
	}
	text := reasonTexts[s.Reason]
	if s.Kept && s.Reason != packstore.Initial {
		text = "KEPT: " + text
	}
	if s.Partial {
		text += " (only the files that differed)"
	}
	if s.Lacks != "" {
		text += " (only for export: it lacks " + format.Printable(s.Lacks) + ")"
	} else if s.Borrowed > 0 {
		text += " (borrows " + format.Size(uint64(s.Borrowed)) + " from the folders or the trash)"
	}
	return text
}

// stateFlags name one saved state.
type stateFlags struct {
	id *uint64
	at *string
}

func defineStateFlags(fs *flag.FlagSet) stateFlags {
	return stateFlags{
		id: fs.Uint64("id", 0, "the `ID` of a saved state, as data list shows it"),
		at: nonEmptyFlag(fs, "at", "the newest saved state up to this `TIME`, such as 22:20, \"2h ago\" or \"2026-03-01 14:00\""),
	}
}

func (f stateFlags) given() bool { return *f.id != 0 || *f.at != "" }

// check is called before the agent is asked.
func (f stateFlags) check() error {
	if *f.id != 0 && *f.at != "" {
		return usageError{"give either --id or --at"}
	}
	if *f.id != 0 {
		return nil
	}
	if *f.at == "" {
		return usageError{"name the state with --id or --at; see: edgeraft data list SERVICE"}
	}
	_, err := parsePast(*f.at, time.Now())
	return err
}

func (f stateFlags) find(name string, copies []replica.DeviceCopy) (replica.Saved, error) {
	if *f.id != 0 {
		s, err := findSaved(name, copies, *f.id)
		if s.Reason == packstore.Unreadable {
			return s, fmt.Errorf("the card has destroyed state %d; remove it from the list with: %s --id %[1]d", s.ID, format.Command("sudo edgeraft data drop %s", name))
		}
		return s, err
	}
	at, err := parsePast(*f.at, time.Now())
	if err != nil {
		return replica.Saved{}, err
	}
	s, ok := replica.SavedAt(replica.AllSaved(copies), at)
	if !ok {
		return s, fmt.Errorf("no device has a restore point up to %s%s; see: edgeraft data list %s", dateTime(at), unheard(copies), name)
	}
	return s, nil
}

func findSaved(name string, copies []replica.DeviceCopy, id uint64) (replica.Saved, error) {
	found := slices.DeleteFunc(replica.AllSaved(copies), func(s replica.Saved) bool { return s.ID != id })
	if len(found) == 1 {
		return found[0], nil
	}
	if len(found) > 1 { // one device was off while the other chose its tag
		return replica.Saved{}, fmt.Errorf("%s and %s both have a state with the ID %d; use --at, or switch one of them off", found[0].DeviceName, found[1].DeviceName, id)
	}
	return replica.Saved{}, fmt.Errorf("no device has a saved state with the ID %d%s; see: edgeraft data list %s", id, unheard(copies), name)
}

func unheard(copies []replica.DeviceCopy) string {
	if i := slices.IndexFunc(copies, replica.DeviceCopy.Silent); i >= 0 {
		return ", but " + copies[i].DeviceName + " has not answered"
	}
	return ""
}

func parsePast(text string, now time.Time) (time.Time, error) {
	if age, ok := strings.CutSuffix(text, " ago"); ok {
		if d, err := parse.Duration(age); err == nil && d >= 0 {
			return now.Add(-d), nil
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if clock, err := time.Parse(layout, text); err == nil {
			at := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return at, nil
		}
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil && !at.After(now) {
			return at, nil
		}
	}
	return now, usageError{fmt.Sprintf(`--at needs a past time, such as 22:20, "2h ago" or "2026-03-01 14:00", not %q`, text)}
}

var dataRestoreCommand = command{
	name: "data restore", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, timeout: dataTimeout,
	summary: "take the data of a service back to a saved state",
	details: "It asks first, and returns when the service runs on that state, on the device that has it. The data from before becomes\n" +
		"a saved state too. A restore that fails changes nothing.",
	example: "sudo edgeraft data restore ha --id 742\nsudo edgeraft data restore ha --at 22:20\nsudo edgeraft data restore ha --at \"2h ago\"",
	define: func(fs *flag.FlagSet) action {
		state := defineStateFlags(fs)
		yes := fs.Bool("yes", false, "do not ask")
		return func(ctx context.Context, inv *invocation) error {
			if err := state.check(); err != nil {
				return err
			}
			return inv.withCopies(ctx, func(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
				s, err := state.find(inv.args[0], copies)
				if err != nil {
					return err
				}
				return inv.restoreSaved(ctx, agent, s, replica.AllSaved(copies), *yes)
			})
		}
	},
}

// errLacking names the whole state that is nearest in time.
func errLacking(name string, s replica.Saved, history []replica.Saved) error {
	text := fmt.Sprintf("state %d has lost a part of %s", s.ID, format.Printable(s.Lacks))
	if whole := slices.DeleteFunc(history, func(other replica.Saved) bool { return other.ID == s.ID || !other.OfService() }); len(whole) > 0 {
		near := slices.MinFunc(whole, func(a, b replica.Saved) int { return cmp.Compare(a.Time.Sub(s.Time).Abs(), b.Time.Sub(s.Time).Abs()) })
		text += fmt.Sprintf("; the nearest whole state is %d of %s on %s", near.ID, dateTime(near.Time), format.Printable(near.DeviceName))
	}
	return fmt.Errorf("%s; to get the other files, type: sudo edgeraft data export %s --id %d FILE", text, name, s.ID)
}

func (inv *invocation) restoreSaved(ctx context.Context, agent *client.Client, s replica.Saved, history []replica.Saved, yes bool) error {
	name := inv.args[0]
	inv.say("State %d on %s: %s.", s.ID, format.Printable(s.DeviceName), describeReason(s))
	if s.Lacks != "" {
		inv.say("The restore only goes ahead if another device can supply what the state lacks.")
	}
	if s.Partial {
		inv.say("The files of %s replace those of %s with the same names. All others stay.", dateTime(s.Time), name)
	} else {
		inv.say("%s will lose all changes since %s (%s ago).", name, dateTime(s.Time), format.Duration(time.Since(s.Time)))
	}
	if err := inv.confirmData(ctx, yes); err != nil {
		return err
	}
	return inv.cluster(agent).ChangeData(ctx, name, func() error {
		err := replica.Choose(ctx, agent, name, s.Device, replica.Choice{Point: s.Number})
		if lack, lacks := errors.AsType[saved.LackError](err); lacks {
			s.Lacks = lack.File
			return errLacking(name, s, history)
		}
		return err
	})
}

var dataDropCommand = command{
	name: "data drop", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, timeout: serviceTimeout,
	summary: "remove a saved state",
	details: "It asks first if only this state may have its data; look at that with `data export`. The space that no other state\n" +
		"shares returns within a minute.",
	example: "sudo edgeraft data drop ha --id 742",
	define: func(fs *flag.FlagSet) action {
		id := fs.Uint64("id", 0, "the `ID` of a saved state, as data list shows it")
		yes := fs.Bool("yes", false, "do not ask")
		return func(ctx context.Context, inv *invocation) error {
			if *id == 0 {
				return usageError{"name the state with --id; see: edgeraft data list " + inv.args[0]}
			}
			return inv.withSaved(ctx, func(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
				s, err := findSaved(inv.args[0], copies, *id)
				if err != nil {
					return err
				}
				if s.OnlyCopy() {
					inv.say("State %d of %s on %s may be the only copy of its data (%s).", s.ID, dateTime(s.Time), format.Printable(s.DeviceName), describeReason(s))
					if err := inv.confirmData(ctx, *yes); err != nil {
						return err
					}
				}
				if err := replica.Drop(ctx, agent, inv.args[0], s); err != nil {
					return err
				}
				inv.say("State %d of %s on %s is dropped (%s).", s.ID, dateTime(s.Time), format.Printable(s.DeviceName), describeReason(s))
				return nil
			})
		}
	},
}
