package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/edgeraft/edgeraft/boltlog"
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
	return d.judgeCopy(fmt.Errorf("a later boot of %s is known: %w", d.self, server.CopiedError{Boot: d.comms.LaterBoot()}))
}

// maxBootSkips limits how often one process takes a later boot for its own. Each member may know another one, but two
// clones in memory would overtake each other without end.
const maxBootSkips = 3

// forgottenBoots has what a process has learned of the boots that its data directory has forgotten. In memory, that
// begins at the same boot number after each reboot.
type forgottenBoots struct {
	mu     sync.Mutex
	latest uint64
	skips  int
}

func (f *forgottenBoots) last() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.latest
}

// skip reports whether the agent may start again after that boot.
func (f *forgottenBoots) skip(boot uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if boot > f.latest {
		f.latest = boot
		f.skips++
	}
	return f.skips <= maxBootSkips
}

// judgeCopy is markCopy, but lets a device in memory go on after the boots that it has forgotten. One that has
// led meanwhile may have used a term twice, and must not.
func (d *device) judgeCopy(err error) error {
	if copied, ok := errors.AsType[server.CopiedError](err); ok && d.forgotten != nil && !d.hasLed.Load() && d.forgotten.skip(copied.Boot) {
		d.log.Info("the data directory lies in memory, and has forgotten earlier boots; the agent starts again", "known_boot", copied.Boot)
		return errReopen
	}
	err = markCopy(d.cfg.DataDir, err)
	if errors.Is(err, server.ErrCopied) && d.startedUnused {
		return errRenew // refuseCopy ends it if it has stored anything since
	}
	return err
}

// errCopy tells the operator of a copy the next step.
func errCopy(dir string) error {
	return fmt.Errorf("%w: stop the agent here, delete %s, and start it again. It then joins as a new device. This is also right if the other device is the copy",
		server.ErrCopied, dir)
}

// refuseCopy returns an error if markCopy has marked this device, unless it is unused and can take a new identity.
func refuseCopy(ctx context.Context, dir string) error {
	if !isMarkedCopy(dir) {
		return nil
	}
	in, err := boltlog.Inspect(ctx, dir) // Open would count a boot, and so overtake the original
	if err != nil || !boltlog.Unused(in.Identity, in.Stored) {
		return errCopy(dir)
	}
	return releaseIdentity(dir)
}

func isMarkedCopy(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, config.CopiedName))
	return !errors.Is(err, fs.ErrNotExist)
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
