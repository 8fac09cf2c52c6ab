package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// maxUndoFiles limits the states that restores have saved in one folder. The oldest are removed.
	maxUndoFiles = 10
	undoSuffix   = ".backup"
)

// saveForUndo saves the state that a restore of the file source is about to replace, and says how to get it back.
func (inv *invocation) saveForUndo(ctx context.Context, source string) error {
	folder, err := inv.undoFolder()
	if err != nil {
		return err
	}
	data, _, err := inv.backUp(ctx, false)
	if err != nil {
		return err
	}
	path, err := writeUndoFile(folder, data, source)
	if err != nil {
		return fmt.Errorf("write to %s: %w", folder, err)
	}
	undo := format.Command("edgeraft restore %s", path)
	if os.Geteuid() == 0 {
		undo = "sudo " + undo
	}
	fmt.Fprintf(inv.stderr, "The present state is saved. To undo the restore, type: %s\n", format.Printable(undo))
	return nil
}

// undoFolder lies in the agent's data directory. A user of the group edgeraft may restore too, but cannot write there.
func (inv *invocation) undoFolder() (string, error) {
	c, err := inv.configBy(config.LoadForClient)
	if err != nil {
		return "", err
	}
	switch env := inv.from.Host.Env; {
	case unix.Access(c.DataDir, unix.W_OK) == nil:
		return filepath.Join(c.DataDir, "before-restore"), nil
	case filepath.IsAbs(env["XDG_STATE_HOME"]):
		return filepath.Join(env["XDG_STATE_HOME"], "edgeraft-before-restore"), nil
	case filepath.IsAbs(env["HOME"]):
		return filepath.Join(env["HOME"], ".local/state/edgeraft-before-restore"), nil
	}
	return "", errors.New("this user has no home, and cannot write to the agent's data directory; use sudo, or set HOME")
}

// writeUndoFile numbers the files, because the clock of a new device may be wrong. It never removes the file source,
// which a restore that fails needs again.
func writeUndoFile(folder string, data []byte, source string) (path string, err error) {
	dir, err := safepath.MakeDir(folder, 0o700)
	if err != nil {
		return "", err
	}
	defer dir.Close()
	numbers, err := undoNumbers(dir.Path())
	if err != nil {
		return "", err
	}
	name := undoName(slices.Max(append(numbers, 0)) + 1)
	// O_EXCL keeps a second restore at the same time from taking the same number.
	file, err := os.OpenFile(dir.Path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = file.Write(data)
	if err := cmp.Or(err, file.Sync(), file.Close(), smallfile.SyncDir(dir.Path()), smallfile.SyncDir(filepath.Dir(dir.Name()))); err != nil {
		return "", errors.Join(err, os.Remove(dir.Path(name)))
	}
	numbers = slices.DeleteFunc(numbers, func(n uint64) bool { return isSameFile(dir.Path(undoName(n)), source) })
	for _, n := range numbers[:max(len(numbers)+1-maxUndoFiles, 0)] {
		if err := os.Remove(dir.Path(undoName(n))); err != nil {
			return "", err
		}
	}
	return filepath.Join(folder, name), nil
}

func undoName(number uint64) string { return strconv.FormatUint(number, 10) + undoSuffix }

// undoNumbers returns the numbers of the files in a folder, in ascending order.
func undoNumbers(folder string) (numbers []uint64, err error) {
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		if n, err := strconv.ParseUint(strings.TrimSuffix(e.Name(), undoSuffix), 10, 63); err == nil && e.Name() == undoName(n) {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

func isSameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}
