package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var watchCommand = command{
	name: "watch", args: "[PREFIX]", max: 1, scope: scopeAgent, json: true,
	summary: "print committed commands and changes as they happen, until Ctrl-C",
	details: "If the agent restarts, the command waits for it and continues without a gap. With --current, the present keys come\n" +
		"first. Use it also when older changes are no longer available. Without a leader, the command says so and waits.\n" +
		"With --json each line has a position, after which --from goes on. A watch that falls too far behind ends with an\n" +
		"error. For commands that must arrive, use queue subscribe.",
	example: "edgeraft watch --current door/\nedgeraft watch --commands --from oldest --json",
	define: func(fs *flag.FlagSet) action {
		from := fromFlag(fs)
		cluster := nonEmptyFlag(fs, "cluster-id", "refuse --from unless the cluster still has this `UUID`, which a recover changes")
		prefix := prefixFlag(fs)
		current := fs.Bool("current", false, "first the present keys, then every change")
		commands := fs.Bool("commands", false, "only commands, which are kept longer than changes of keys")
		stale := fs.Bool("stale", false, "begin at the state of this device, also without a leader")
		giveUp := giveUpFlag(fs)
		return func(ctx context.Context, inv *invocation) error {
			if *current && *from != (client.WatchOptions{}) {
				return usageError{"--current begins with the present keys; leave --from out"}
			}
			if *cluster != "" && from.From == 0 {
				return usageError{"--cluster-id says whose index --from is; give both"}
			}
			opts := client.WatchOptions{
				From: from.From, Position: from.Position, Cluster: strings.ToLower(*cluster),
				Prefix: inv.prefix(prefix), Current: *current, Stale: *stale, Commands: *commands,
			}
			return inv.follow(ctx, *giveUp, func(agent *client.Client, r client.Reconnect) error {
				return agent.Follow(ctx, opts, r, func(e api.Event) error {
					if isMark := e.Kind == api.KindCurrent || e.Kind == api.KindProgress; isMark && !inv.json {
						return nil
					}
					return inv.sayEvent(e, eventLine(e))
				})
			})
		}
	},
}

// fromFlag adds --from, which sets either From or Position of the result. The agent checks a position.
func fromFlag(fs *flag.FlagSet) *client.WatchOptions {
	start := new(client.WatchOptions)
	fs.Func("from", "begin after this `POSITION`, at an index, or with oldest as early as nothing is missing (default: only new changes)", func(text string) error {
		switch index, err := strconv.ParseUint(text, 10, 64); {
		case text == api.Oldest || strings.Contains(text, "@"):
			*start = client.WatchOptions{Position: text}
		case err == nil && index > 0:
			*start = client.WatchOptions{From: index}
		default:
			return errors.New("give the position of a line of watch --json, an index from 1 on, or oldest")
		}
		return nil
	})
	return start
}

// giveUpFlag adds --give-up, for commands that print a stream until Ctrl-C.
func giveUpFlag(fs *flag.FlagSet) *time.Duration {
	return durationFlag(fs, "give-up", time.Hour, "end with exit code 3 when the agent is away for this `TIME`")
}

// follow prints a stream until Ctrl-C. It reconnects if the agent restarts.
func (inv *invocation) follow(ctx context.Context, giveUp time.Duration, stream func(*client.Client, client.Reconnect) error) error {
	agent, err := inv.agent()
	if err != nil {
		return err
	}
	err = stream(agent, client.Reconnect{GiveUp: max(giveUp, 1), Report: func(err error) {
		if err == nil {
			inv.note("the agent answers again")
		} else {
			inv.note("%v; trying again", err)
		}
	}})
	if ctx.Err() != nil || errors.Is(err, errOutput) {
		return nil // Ctrl-C is the usual end; a failed output is reported by run
	}
	return err
}

// errOutput ends a stream after a write error.
var errOutput = errors.New("the output can't be written")

// sayEvent prints an event as JSON, or as the given line.
func (inv *invocation) sayEvent(event any, line string) error {
	if !inv.json {
		inv.say("%s", line)
	} else if err := inv.sayJSON(event); err != nil {
		return err
	}
	if inv.stdout.err != nil {
		return errOutput
	}
	return nil
}

// eventLine returns an event for people, such as "17  put  door = open".
func eventLine(e api.Event) string {
	line := fmt.Sprintf("%d  %s", e.Index, format.Printable(e.Kind))
	_, err := e.Data()
	switch hasValue := err == nil; {
	case e.Key != "" && hasValue:
		return line + "  " + format.Printable(e.Key) + " = " + shown(e.Bytes)
	case e.Key != "":
		return line + "  " + format.Printable(e.Key)
	}
	return line + "  " + shown(e.Bytes)
}

var eventsCommand = command{
	name: "events", scope: scopeAgent, json: true,
	summary: "print events as they happen, such as a service that moves, until Ctrl-C",
	details: "The first lines show the present state. If the agent restarts, the command waits for it and continues.",
	example: "edgeraft events\nedgeraft events --json",
	define: func(fs *flag.FlagSet) action {
		giveUp := giveUpFlag(fs)
		return func(ctx context.Context, inv *invocation) error {
			return inv.follow(ctx, *giveUp, func(agent *client.Client, r client.Reconnect) error {
				return agent.FollowEvents(ctx, r, func(e api.ClusterEvent) error { return inv.sayEvent(e, clusterEventLine(e)) })
			})
		}
	},
}

// clusterEventLine returns an event for people, such as "15:04:05  attic (abcdefgh) leads, term 3".
func clusterEventLine(e api.ClusterEvent) string {
	at := "        "
	if t, err := time.Parse(time.RFC3339Nano, e.Time); err == nil {
		at = t.Local().Format(time.TimeOnly)
	}
	line := at + "  "
	leads := "no leader is known"
	if e.Leader != "" {
		leads = fmt.Sprintf("%s leads", memberName(e.LeaderName, e.Leader))
	}
	leads += fmt.Sprintf(", term %d", e.Term)
	switch m := e.Member; {
	case e.Text != "":
		return line + format.Printable(e.Text)
	case e.Finding != nil && e.Kind == api.EventFindingOver:
		return line + "over: " + format.Printable(e.Finding.Text)
	case e.Finding != nil:
		return line + format.Printable(e.Finding.Text)
	case m != nil && e.Kind == api.EventMemberRemoved:
		return line + memberName(m.Name, m.ID) + " was removed"
	case m != nil && e.Kind == api.EventMemberAdded:
		return line + memberName(m.Name, m.ID) + " was added as a " + format.Printable(m.Role)
	case m != nil:
		return line + memberName(m.Name, m.ID) + " is a " + format.Printable(m.Role) + " now"
	case e.Kind == api.EventState && e.ClusterID == "":
		return line + "this device belongs to no cluster yet"
	case e.Kind == api.EventState:
		return line + fmt.Sprintf("%s; this device is a %s; %d members", leads, format.Printable(e.Role), len(e.Members))
	case e.Kind == api.EventCluster:
		return line + "this device belongs to the cluster " + format.Printable(e.ClusterID)
	case e.Kind == api.EventRole:
		return line + "this device is a " + format.Printable(e.Role) + " now"
	}
	return line + leads
}

func memberName(name, id string) string {
	return fmt.Sprintf("%s (%s)", format.Printable(name), format.Printable(format.ShortID(id)))
}
