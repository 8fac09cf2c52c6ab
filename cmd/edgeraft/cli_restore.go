package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/data/filesync"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var restoreCommand = command{
	name: "restore", args: "FILE|-", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "replace the shared state of the cluster with a backup",
	details: "It checks the whole file, asks, saves the present state on this device, and then replaces the state of all devices\n" +
		"at once. It prints the command that undoes this. Keys that expire live as long as they had left in the backup.",
	example: "edgeraft restore /media/usb/edgeraft-2026-11-01.backup\nedgeraft restore --check /media/usb/edgeraft-2026-11-01.backup",
	define: func(fs *flag.FlagSet) action {
		check := fs.Bool("check", false, "check the file, describe it, and do nothing else")
		yes := fs.Bool("yes", false, "do not ask")
		return func(ctx context.Context, inv *invocation) error {
			from, err := inv.open(inv.args[0])
			if err != nil {
				return fmt.Errorf("read the backup: %w", err)
			}
			data, h, err := readBackup(from)
			switch {
			case err != nil:
				return fmt.Errorf("read the backup %s: %w", inv.args[0], err)
			case *check:
				return inv.show(backupFile{File: inv.args[0], Header: h}, func() { inv.say("The backup is whole: %s", headerLine(h)) })
			}
			status, err := call(ctx, inv, (*client.Client).Status)
			if err != nil {
				return err
			}
			if err := inv.agreeToRestore(ctx, status, h, *yes); err != nil {
				return err
			}
			if err := inv.saveForUndo(ctx, inv.args[0]); err != nil {
				return fmt.Errorf("the present state cannot be saved, so nothing was changed: %w", err)
			}
			return inv.restore(ctx, data, status.Queues)
		}
	},
}

// restore sends a backup. --timeout limits each wait for the cluster: the agent ends a call without progress.
func (inv *invocation) restore(ctx context.Context, data []byte, before []api.Queue) error {
	agent, err := inv.agent()
	if err != nil {
		return err
	}
	restored, err := agent.WithTimeout(inv.patience).Restore(ctx, bytes.NewReader(data), int64(len(data)))
	switch {
	case errors.Is(err, client.ErrInterrupted):
		return fmt.Errorf("%w; the state is either all of the backup or as it was: look, and restore again if need be", err)
	case err != nil:
		return err
	}
	return inv.show(restored, func() {
		inv.say("Restored at index %d: %d keys.", restored.Index, restored.Keys)
		inv.saySubscriptionsAfterRestore(ctx, before)
	})
}

// agreeToRestore lists what a restore replaces. If there is anything, it asks the user.
func (inv *invocation) agreeToRestore(ctx context.Context, status api.Status, h backup.Header, yes bool) error {
	if status.Cluster.ID == "" {
		return errors.New("this device belongs to no cluster yet; found one with edgeraft init, then restore into that")
	}
	out := inv.stderr
	fmt.Fprintf(out, "The backup has %s.\n", headerLine(h))
	if h.ClusterID != status.Cluster.ID {
		fmt.Fprintf(out, "It comes from another cluster than this one (%s). This cluster keeps its own idempotency keys, and adds those of the backup.\n", format.Printable(status.Cluster.ID))
	}
	if h.Stale {
		fmt.Fprintf(out, "It was taken with --stale, on a device that %s.\n", lastWord(h.LeaderContactMS))
	}
	if status.State.Keys == 0 && len(status.Queues) == 0 && len(status.Objects) == 0 {
		return nil
	}
	folders, err := call(ctx, inv, func(agent *client.Client, ctx context.Context) ([]filesync.Kept, error) {
		return filesync.List(ctx, agent)
	})
	if err != nil {
		return fmt.Errorf("list the synced folders: %w", err)
	}
	printReplaced(out, status, folders)
	if yes {
		return nil
	}
	return inv.confirm(ctx, "restore", "--yes")
}

func printReplaced(out io.Writer, status api.Status, folders []filesync.Kept) {
	fmt.Fprintf(out, "It replaces all keys (%d) that the cluster %s has at index %d, on all its devices.\n",
		status.State.Keys, format.Printable(status.Cluster.Name), status.Node.Applied)
	for _, folder := range folders {
		fmt.Fprintf(out, "It replaces the cluster's copy of the synced folder %s.\n", format.Printable(folder.Name))
	}
	for _, object := range status.Objects {
		fmt.Fprintf(out, "It replaces the object %s.\n", format.Printable(object.Name))
	}
	if len(status.Queues) > 0 {
		fmt.Fprintln(out, "It replaces these queue jobs:")
		printQueues(out, status.Queues)
	}
	for _, q := range status.Queues {
		if q.Subscribed {
			fmt.Fprintf(out, "The subscription %s loses its undelivered commands (%d), and ends unless the backup has it.\n", format.Printable(q.Name), q.Waiting+q.Running+q.Paused)
		}
	}
}
