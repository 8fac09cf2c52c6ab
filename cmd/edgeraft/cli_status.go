package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var statusCommand = command{
	name: "status", scope: scopeAgent, json: true,
	summary: "say whether everything is fine, and show the devices",
	details: "Exit code 1 means that a problem needs your attention. It is the same on every device that hears the leader.\n\n" +
		"With --wait, exit code 0 means that the state of --until holds, and that a quorum has just answered. With one or\n" +
		"two devices, the state fine does not mean that a device may fail.",
	example: "edgeraft status\nwatch edgeraft status      # refreshes until Ctrl-C\nedgeraft status --wait 2m --until member",
	define: func(fs *flag.FlagSet) action {
		verbose := fs.Bool("verbose", false, "also show IDs, paths, log, storage and traffic, with their names in the JSON")
		wait := waitFlag(fs, "wait at most this `TIME` for the state of --until")
		until := fs.String("until", string(goalFine), "the `STATE` for --wait: fine, or member")
		return func(ctx context.Context, inv *invocation) error {
			if *wait > 0 {
				return inv.awaitStatus(ctx, goal(*until), *wait, *verbose)
			}
			if ifGiven(fs, "until", until) != nil {
				return usageError{"--until needs a time limit, such as --wait 2m"}
			}
			status, err := call(ctx, inv, (*client.Client).Status)
			if err != nil {
				return err
			}
			err = inv.showStatus(status, *verbose)
			if err == nil && status.Answer.NeedsPerson() {
				return errSilentNo
			}
			return err
		}
	},
}

// awaitStatus is status --wait. It prints the last status, also one that lacks the state.
func (inv *invocation) awaitStatus(ctx context.Context, g goal, limit time.Duration, verbose bool) error {
	if g != goalFine && g != goalMember {
		return usageError{fmt.Sprintf("--until takes %s or %s, not %q", goalFine, goalMember, g)}
	}
	status, err := inv.awaitGoal(ctx, g, limit)
	if status == nil {
		return err
	}
	return errors.Join(err, inv.showStatus(*status, verbose))
}

// showStatus prints a status as JSON or for people.
func (inv *invocation) showStatus(status api.Status, verbose bool) error {
	if inv.json {
		return inv.sayJSON(status)
	}
	if !verbose {
		fitStatus(inv.stdout, status, time.Now(), terminalWidth(inv.stdout), terminalHeight(inv.stdout))
		return nil
	}
	printStatus(inv.stdout, status, time.Now(), terminalWidth(inv.stdout))
	fmt.Fprintln(inv.stdout)
	if len(status.Members) > 0 {
		printMembers(inv.stdout, status.Members)
		fmt.Fprintln(inv.stdout)
	}
	return inv.sayValues(status, "answer", "findings", "founding", "members", "locks", "services")
}

// printMembers prints the table of members. Only the leader hears all members, so a follower prints only
// its contact with the leader.
func printMembers(out io.Writer, members []api.Member) {
	follows := slices.ContainsFunc(members, func(m api.Member) bool { return m.Self && !m.Leader }) &&
		slices.ContainsFunc(members, func(m api.Member) bool { return m.Leader })
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tID\tROLE\tSTATE\tPATH\tRTT\tLAG\tHEARD")
	for _, m := range health.ByName(members) {
		name, role, contact, lag := format.Printable(m.Name), format.Printable(m.Role), lastContact(m.LastContactMS), "-"
		if m.Leader {
			role += ", leader"
		}
		if m.Self {
			name += " (self)"
		}
		if m.Self || follows && !m.Leader {
			contact = "-"
		}
		if m.Lag != nil {
			lag = fmt.Sprint(*m.Lag)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
			name, format.Printable(format.ShortID(m.ID)), role, orDash(m.State), orDash(pathOf(m)), roundTrip(m.RoundTripUS), lag, contact)
		printPaths(table, m)
	}
	table.Flush()
}

// pathOf returns the path to a member, such as "udp 10.0.0.2:7521". The address of a broker includes the
// transport.
func pathOf(m api.Member) string {
	if strings.Contains(m.Address, "://") {
		return m.Address
	}
	return strings.TrimSpace(m.Transport + " " + m.Address)
}

func orDash(text string) string {
	return format.Printable(cmp.Or(text, "-"))
}

// lastContact describes the time since the last message of a member.
func lastContact(ms *int64) string {
	if ms == nil {
		return "never"
	}
	return format.Duration(milliseconds(*ms)) + " ago"
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// printPaths prints the other paths to a member, which are not in use now.
func printPaths(table io.Writer, m api.Member) {
	if len(m.Paths) < 2 {
		return
	}
	for _, p := range m.Paths {
		if p.Transport == m.Transport {
			continue
		}
		state := "also"
		if p.Broken {
			state = "broken"
		}
		fmt.Fprintf(table, "\t\t\t\t%s (%s)\t%s\t\t%s\n", format.Printable(p.Transport), state, roundTrip(p.RoundTripUS), lastContact(p.LastContactMS))
	}
}

// roundTrip formats a round-trip time in microseconds.
func roundTrip(us int64) string {
	if us <= 0 {
		return "-"
	}
	d := time.Duration(us) * time.Microsecond
	if d < 10*time.Millisecond {
		return d.Round(10 * time.Microsecond).String()
	}
	return d.Round(time.Millisecond).String()
}
