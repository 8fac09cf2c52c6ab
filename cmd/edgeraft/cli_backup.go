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

	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

var backupCommand = command{
	name: "backup", args: "FILE|-", min: 1, max: 1, scope: scopeAgent, json: true,
	summary: "write a consistent copy of the shared state to a file",
	details: "The file has the keys with the rest of their time to live, the objects, the queues with their subscriptions, and the synced files\n" +
		"of one moment. It has only those commands that wait in a subscription, and no folders of --data (`edgeraft data export`). Keep it secret.",
	example: "edgeraft backup /media/usb/edgeraft-$(date +%F).backup\nedgeraft backup - | ssh nas 'cat > edgeraft.backup'",
	define: func(fs *flag.FlagSet) action {
		stale := fs.Bool("stale", false, "take this device's state as it is, also while it is cut off")
		overwrite := fs.Bool("overwrite", false, "replace FILE if it is a backup of this cluster; any other FILE is renamed first")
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
			if err := inv.writeBackup(ctx, path, data, h.ClusterID); err != nil {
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
func (inv *invocation) writeBackup(ctx context.Context, path string, data []byte, cluster string) error {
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
	file := copyFile{dir: dir, name: name, kind: "a whole backup of this cluster", isKind: func(old *io.SectionReader) bool {
		_, h, err := readBackup(old)
		return err == nil && h.ClusterID == cluster
	}}
	return inv.writeCopy(ctx, file, func(out io.Writer) error {
		_, err := out.Write(data)
		return err
	})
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
