package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

var backupCommand = command{
	name: "backup", args: "FILE|-", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "write a consistent copy of the shared state to a file",
	details: "The file has the keys with the rest of their time to live, the objects, the queues with their subscriptions, and the synced files\n" +
		"of one moment. It has only those commands that wait in a subscription, and no folders of --data (`edgeraft data export`). Keep it secret.",
	example: "edgeraft backup /media/usb/edgeraft-$(date +%F).backup\nedgeraft backup - | ssh nas 'cat > edgeraft.backup'",
	define: func(fs *flag.FlagSet) action {
		stale := fs.Bool("stale", false, "take this device's state as it is, also while it is cut off")
		overwrite := fs.Bool("overwrite", false, "replace FILE if it exists")
		return func(ctx context.Context, inv *invocation) error {
			path := inv.args[0]
			if path == "-" && isTerminal(inv.stdout) {
				return usageError{"a backup is no text for a terminal; give a file, or send standard output elsewhere"}
			}
			if _, err := os.Lstat(path); err == nil && !*overwrite && path != "-" {
				return fmt.Errorf("write %s: the file exists already (--overwrite replaces it)", path)
			}
			data, h, err := inv.backUp(ctx, *stale)
			if err != nil {
				return err
			}
			if path == "-" {
				_, err = inv.stdout.Write(data)
				return err
			}
			if err := writeBackup(path, data); err != nil {
				return fmt.Errorf("write %s: %w", path, err)
			}
			return inv.show(backupFile{File: path, Header: h}, func() {
				inv.say("Wrote %s: %s", format.Printable(path), headerLine(h))
				if h.Stale {
					inv.say("It is as this device saw it, which %s; the cluster may be further.", lastWord(h.LeaderContactMS))
				}
			})
		}
	},
}

// writeBackup replaces the file to which path leads. A link without a target is an error: its disk may not
// be mounted.
func writeBackup(path string, data []byte) error {
	if _, err := os.Lstat(path); err == nil {
		if path, err = regularTarget(path); err != nil {
			return err
		}
	}
	parent, name := filepath.Split(path)
	dir, err := safepath.OpenDir(cmp.Or(parent, "."))
	if err != nil {
		return err
	}
	defer dir.Close()
	return smallfile.Replace(dir.Path(name), data)
}

func regularTarget(path string) (string, error) {
	target, err := safepath.Resolve(path)
	if errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("follow the symbolic link: %w", err)
	}
	if err != nil {
		return "", err
	}
	if info, err := os.Lstat(target); err != nil || !info.Mode().IsRegular() {
		return "", usageError{"it is not a regular file; give the name of a file, or - for standard output"}
	}
	return target, nil
}

// backupFile is the JSON of backup and of restore --check.
type backupFile struct {
	File string `json:"file"`
	backup.Header
}

// backUp takes a backup. --timeout limits only the wait for the cluster: the agent ends a call without progress.
func (inv *invocation) backUp(ctx context.Context, stale bool) ([]byte, backup.Header, error) {
	agent, err := inv.agent()
	if err != nil {
		return nil, backup.Header{}, err
	}
	stream, _, err := agent.WithTimeout(inv.patience).Backup(ctx, client.BackupOptions{Stale: stale})
	if err != nil {
		return nil, backup.Header{}, err
	}
	defer stream.Close()
	data, h, err := readBackup(stream)
	if err != nil {
		err = fmt.Errorf("take a backup: %w", err)
	}
	return data, h, err
}

// readBackup reads a whole backup and checks it.
func readBackup(from io.Reader) ([]byte, backup.Header, error) {
	var data bytes.Buffer
	r, err := backup.NewReader(io.TeeReader(from, &data))
	if err != nil {
		return nil, backup.Header{}, err
	}
	_, err = io.Copy(io.Discard, r)
	return data.Bytes(), r.Header, err
}

func headerLine(h backup.Header) string {
	return fmt.Sprintf("%d keys, %s, of the cluster %s (%s) at index %d, taken %s on %s",
		h.Keys, format.Size(h.Size), format.Printable(h.Cluster), format.Printable(h.ClusterID), h.Index, format.Printable(h.Taken), format.Printable(h.Device))
}

func lastWord(contactMS int64) string {
	if contactMS < 0 {
		return "has not heard a leader since it started"
	}
	return fmt.Sprintf("last heard a leader %s before", format.Duration(time.Duration(contactMS)*time.Millisecond))
}

var restoreCommand = command{
	name: "restore", args: "FILE|-", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "replace the shared state of the cluster with a backup",
	details: "It checks the whole file, asks, and then replaces the state of all devices at once. All changes since the backup\n" +
		"are lost. Keys that expire live as long as they had left in the backup.",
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

// agreeToRestore lists the losses of a restore. If there are any, it asks the user.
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
	if status.State.Keys == 0 && len(status.Queues) == 0 {
		return nil
	}
	fmt.Fprintf(out, "It replaces all keys (%d) that the cluster %s has at index %d, on all its devices. They are lost\nunless you take a backup first.\n",
		status.State.Keys, format.Printable(status.Cluster.Name), status.Node.Applied)
	if len(status.Queues) > 0 {
		fmt.Fprintln(out, "The same goes for these queue jobs:")
		printQueues(out, status.Queues)
	}
	for _, q := range status.Queues {
		if q.Subscribed {
			fmt.Fprintf(out, "The subscription %s loses its undelivered commands (%d), and ends unless the backup has it.\n", format.Printable(q.Name), q.Waiting+q.Running+q.Paused)
		}
	}
	if yes {
		return nil
	}
	return inv.confirm(ctx, "restore", "--yes")
}
