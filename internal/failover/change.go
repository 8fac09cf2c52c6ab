package failover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/filelock"
)

// ChangeLock is a file that lets one command at a time change the services of a device. Two would cancel
// each other's jobs in systemd.
type ChangeLock string

// Changes is the ChangeLock of this device.
const Changes ChangeLock = RuntimeDir + ".lock"

const changePoll = 100 * time.Millisecond

var errChanging = errors.New("another command changes the services of this device")

func (l ChangeLock) try() (*os.File, error) {
	f, err := os.OpenFile(string(l), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := filelock.Try(f, errChanging); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Hold waits for the lock, and has it while change runs.
func (l ChangeLock) Hold(ctx context.Context, change func() error) error {
	for {
		f, err := l.try()
		if err == nil {
			defer filelock.Close(f)
			return change()
		}
		if !errors.Is(err, errChanging) {
			return err
		}
		if !clock.Sleep(ctx, changePoll) {
			return fmt.Errorf("%w; try again when it has ended", err)
		}
	}
}

// Held reports whether a command has the lock.
func (l ChangeLock) Held() bool {
	f, err := l.try()
	if err == nil {
		_ = filelock.Close(f) // it was not written
	}
	return errors.Is(err, errChanging)
}
