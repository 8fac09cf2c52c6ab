package main

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var getCommand = command{
	name: "get", args: "KEY", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "print the value of a key",
	details: "The value is printed byte for byte. A terminal also gets a line end, and the time until the key expires. Control\n" +
		"characters are escaped there. If the key does not exist, the exit code is 1.",
	example: "edgeraft get door/front",
	define: func(fs *flag.FlagSet) action {
		stale := fs.Bool("stale", false, "answer from this device at once, also when it is cut off; says how stale")
		return func(ctx context.Context, inv *invocation) error {
			return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
				got, err := agent.Get(ctx, inv.args[0], client.GetOptions{Stale: *stale})
				if err != nil {
					return err
				}
				if *stale {
					inv.note("%s", staleness(got.Staleness))
				}
				if got.NoLeader {
					inv.note(mayBeOutdated)
				}
				switch {
				case inv.json:
					return inv.sayJSON(api.KeyValue{
						Key: inv.args[0], Bytes: api.BytesOf(got.Value), Index: got.Index, ExpiresInMS: got.ExpiresIn.Milliseconds(),
					})
				case isTerminal(inv.stdout):
					inv.say("%s", format.Lines(string(got.Value)))
					if got.ExpiresIn > 0 {
						inv.note("expires in %s", format.Duration(got.ExpiresIn))
					}
				default:
					_, _ = inv.stdout.Write(got.Value) // inv.stdout remembers the error
				}
				return nil
			})
		}
	},
}

const mayBeOutdated = "this device hears no leader, so newer values may exist"

// staleness describes the age of a stale answer.
func staleness(s client.Staleness) string {
	if !s.LeaderContactKnown {
		return fmt.Sprintf("as of index %d; this device has not heard from a leader since it started", s.Applied)
	}
	return fmt.Sprintf("as of index %d; this device last heard from a leader %s ago", s.Applied, format.Duration(s.LeaderContact))
}

var putCommand = command{
	name: "put", args: "[KEY VALUE|-]", max: 2, scope: scopeAgent, json: true,
	summary: "set a key and print the index of the change",
	details: "With - the value comes from standard input, byte for byte.\n" +
		"With --lines it reads one item of list --json on each line, sets many keys with each flush, and prints how many.\n" +
		"A key with expires_in_ms lives that long, and --ttl is for the others. After an error it says how many lines are committed.",
	example: "edgeraft put door/front open\nedgeraft put temp/outside -5\nedgeraft put photo - < photo.jpg\nedgeraft put --if-index 0 lock mine      # only if there is no such key\nedgeraft put --ttl 30 motion/attic yes   # gone in 30 s unless put again\n" +
		"edgeraft list --json | jq -c '.items[]' > keys.jsonl\nedgeraft put --lines < keys.jsonl",
	define: func(fs *flag.FlagSet) action {
		ifIndex, key := ifIndexFlag(fs), keyFlags(fs)
		fence := defineFenceFlags(fs)
		fs.BoolVar(&fence.Ephemeral, "ephemeral", false, "the key expires when --lock ends")
		ttl := nonEmptyFlag(fs, "ttl", "the key expires after this `TIME`, such as 60 (seconds), 12h or 1d")
		byLine := linesFlag(fs, "key with its value, in JSON")
		return func(ctx context.Context, inv *invocation) error {
			switch {
			case *byLine && *ifIndex != nil:
				return usageError{"--if-index is for a single KEY"}
			case *byLine:
				return inv.putKeyLines(ctx, key, fence, *ttl)
			case len(inv.args) < 2:
				return usageError{"an argument is missing: edgeraft put KEY VALUE|-"}
			}
			value, err := inv.argOrInput(1)
			if err != nil {
				return err
			}
			return inv.changeKey(ctx, key, func(ctx context.Context, agent *client.Client) (uint64, error) {
				return fence.on(agent).Put(ctx, inv.args[0], value, client.PutOptions{IfIndex: *ifIndex, TTL: *ttl})
			})
		}
	},
}

var deleteCommand = command{
	name: "delete", args: "[KEY]", max: 1, scope: scopeAgent, json: true,
	summary: "remove a key and print the index of the change, or all keys with a prefix",
	details: "If the key does not exist, the exit code is 1. With --prefix, the command asks at a terminal, and prints the number of\nremoved keys.",
	example: "edgeraft delete door/front\nedgeraft delete --prefix door/\nedgeraft delete --if-index 17 lock     # only if it has not changed since",
	define: func(fs *flag.FlagSet) action {
		ifIndex, key := ifIndexFlag(fs), keyFlags(fs)
		fence := defineFenceFlags(fs)
		prefix := fs.String("prefix", "", "remove all keys that begin with this `PREFIX`")
		return func(ctx context.Context, inv *invocation) error {
			if (len(inv.args) == 0) == (*prefix == "") {
				return usageError{"give either a KEY or --prefix PREFIX"}
			}
			if *prefix != "" {
				if *ifIndex != nil || key.key.Text != "" {
					return usageError{"--if-index and --idempotency-key are for a single KEY"}
				}
				return inv.deletePrefix(ctx, *prefix, fence)
			}
			return inv.changeKey(ctx, key, func(ctx context.Context, agent *client.Client) (uint64, error) {
				return fence.on(agent).Delete(ctx, inv.args[0], client.DeleteOptions{IfIndex: *ifIndex})
			})
		}
	},
}

// prefixFlag adds --prefix, which etcdctl also has. The prefix may also be the argument.
func prefixFlag(fs *flag.FlagSet) *string {
	return fs.String("prefix", "", "only keys that begin with this `PREFIX`")
}

func (inv *invocation) prefix(flag *string) string { return strings.Join(append(inv.args, *flag), "") }

// deletedAtOnce is the number of keys that deletePrefix removes in one transaction. Even with the longest
// keys, the transaction has half the size of the default of limits.command_bytes.
const deletedAtOnce = 50

// deletePrefix removes all keys that begin with the prefix, and prints how many.
func (inv *invocation) deletePrefix(ctx context.Context, prefix string, fence *fenceFlags) error {
	var keys []api.Operation
	all, err := inv.list(ctx, prefix, false)
	for _, item := range all.Items {
		keys = append(keys, api.Operation{Op: "delete", Key: item.Key})
	}
	if err == nil && len(keys) > 0 && isTerminal(inv.stdin) {
		inv.note("keys that begin with %s: %d", format.Printable(prefix), len(keys))
		err = inv.confirm(ctx, strconv.Itoa(len(keys)), "")
	}
	if err != nil {
		return err
	}
	err = inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		for some := range slices.Chunk(keys, deletedAtOnce) {
			if _, err := fence.on(agent).Txn(ctx, api.Txn{Then: some}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return inv.show(map[string]int{"deleted": len(keys)}, func() { inv.say("%d", len(keys)) })
}

// changeKey makes one change and prints its index.
func (inv *invocation) changeKey(ctx context.Context, key *keyed, do func(context.Context, *client.Client) (uint64, error)) error {
	index, err := change(ctx, inv, key, do)
	if err != nil {
		return err
	}
	return inv.show(map[string]uint64{"index": index}, func() { inv.say("%d", index) })
}

// ifIndexFlag adds --if-index. Without the flag the result points to nil.
func ifIndexFlag(fs *flag.FlagSet) **uint64 {
	index := new(*uint64)
	indexFlag(fs, "if-index", 0, "only if the key last changed at this `INDEX` (0: only if it is absent)", func(n uint64) { *index = &n })
	return index
}

var listCommand = command{
	name: "list", args: "[PREFIX]", max: 1, scope: scopeAgent, json: true,
	summary: "list keys and their values",
	details: "Each line has a key, a tab and its value. For keys that expire, another tab and the time that is left follow.",
	example: "edgeraft list door/",
	define: func(fs *flag.FlagSet) action {
		prefix := prefixFlag(fs)
		stale := fs.Bool("stale", false, "answer from this device at once, also when it is cut off")
		return func(ctx context.Context, inv *invocation) error {
			all, err := inv.list(ctx, inv.prefix(prefix), *stale)
			if err != nil {
				return err
			}
			if all.NoLeader {
				inv.note(mayBeOutdated)
			}
			if inv.json {
				return inv.sayJSON(all)
			}
			for _, item := range all.Items {
				line := format.Printable(item.Key) + "\t" + shown(item.Bytes)
				if item.ExpiresInMS > 0 {
					line += "\texpires in " + format.Duration(milliseconds(item.ExpiresInMS))
				}
				inv.say("%s", line)
			}
			return nil
		}
	},
}

// list returns all keys that begin with the prefix.
func (inv *invocation) list(ctx context.Context, prefix string, stale bool) (api.List, error) {
	return call(ctx, inv, func(agent *client.Client, ctx context.Context) (api.List, error) {
		return agent.ListAll(ctx, prefix, client.ListOptions{Stale: stale})
	})
}
