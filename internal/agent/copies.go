package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/raft/server"
)

// awaitCopy returns an error when another device has seen a later boot of this device. Then this
// one is the older copy.
func (d *device) awaitCopy(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-d.comms.Superseded():
	}
	return markCopy(d.cfg.DataDir, fmt.Errorf("a later boot of %s is known: %w", d.self, server.ErrCopied))
}

// errCopy tells the operator of a copy the next step.
func errCopy(dir string) error {
	return fmt.Errorf("%w: stop the agent here, delete %s, and start it again. It then joins as a new device. This is also right if the other device is the copy",
		server.ErrCopied, dir)
}

// refuseCopy returns an error if markCopy has marked this device.
func refuseCopy(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, config.CopiedName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errCopy(dir)
}

// markCopy marks this device as a copy if err says so, so that it does not start again with the
// identity of the other one. It returns any other err unchanged.
func markCopy(dir string, err error) error {
	if !errors.Is(err, server.ErrCopied) {
		return err
	}
	name := filepath.Join(dir, config.CopiedName)
	f, fileErr := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if fileErr == nil {
		_, fileErr = f.WriteString(err.Error() + "\n")
		fileErr = errors.Join(fileErr, f.Sync(), f.Close())
	}
	return errors.Join(errCopy(dir), fileErr)
}
