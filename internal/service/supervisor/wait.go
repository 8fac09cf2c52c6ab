package supervisor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/fence"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// A person who has stopped all parts may be restoring the folders. If an outage ends that run, the next one on this
// device goes on waiting. The program would otherwise start on half a backup.

// waitMark is the path of a file that exists while all parts wait for a person. It has the time at which that began.
type waitMark string

// waitMarkOf lets a reboot end the wait of units, because it starts them on a plain device, too.
func waitMarkOf(spec service.Spec) waitMark {
	if spec.Compose == "" {
		return unitWaitMark(spec.Name)
	}
	return waitMark(service.WaitFile(spec.Name))
}

func unitWaitMark(name string) waitMark {
	return waitMark(filepath.Join(string(fence.GateOf(name)), "waits"))
}

func (m waitMark) since() (began time.Time, waits bool) {
	info, err := os.Stat(string(m))
	if err != nil {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

// set does nothing about a full card, which stops no service. The next look tries again.
func (m waitMark) set(waits bool) {
	switch _, marked := m.since(); {
	case waits && !marked:
		_ = smallfile.Replace(string(m), nil)
	case marked && !waits:
		_ = removeDurably(string(m))
	}
}

// endsWait reports whether the next run has to start the service: it has moved, or `edgeraft service start` will ask for it.
func endsWait(order api.ServiceOrder) bool {
	return (order.Holder != "" && order.Holder != order.Device) || (order.Spec != nil && order.Spec.Stopped)
}

// goesOnWaiting reports whether a run that returns to this device leaves the start to a person. After a mere stop, as
// for a backup, it does not: the start may have been typed during the outage.
func (w *workload) goesOnWaiting(ctx context.Context) bool {
	began, waits := w.waitMark.since()
	if !waits {
		return false
	}
	if w.project != nil && w.project.Load().IsDown(ctx) {
		return true
	}
	return slices.ContainsFunc(w.accepted.Spec.Data, func(dir string) bool { return changedAfter(ctx, dir, began) })
}

// changedAfter takes what it cannot read for changed.
func changedAfter(ctx context.Context, dir string, instant time.Time) bool {
	errChanged := errors.New("changed")
	err := filepath.WalkDir(dir+"/.", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		// A restore keeps the time of the last write, but not this one.
		if time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix()).After(instant) {
			return errChanged
		}
		return ctx.Err()
	})
	return err != nil
}
