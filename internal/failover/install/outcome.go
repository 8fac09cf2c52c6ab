package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/service"
)

// proofTime is the time for which a service that ran before must keep running after a change. A program
// that rejects its new surroundings mostly does so at once.
const proofTime = 2 * time.Second

// patience is the time after which Add says what the service waits for.
const patience = 10 * time.Second

var errNotReady = errors.New("not ready")

// awaitRun waits until the service runs here, or this device is its standby.
func (d *Device) awaitRun(ctx context.Context, draft *draft, restarted bool) (api.Service, error) {
	var proof time.Duration
	if restarted && draft.undoMode() != stay {
		proof = proofTime
	}
	began := time.Now()
	down := began // when it was last seen not to run
	told := false
	return d.Await(ctx, draft.Spec.Name, func(s api.Service) (bool, error) {
		if s.Device == draft.device {
			fresh := !restarted || s.Token != draft.before.Token || s.Pinned
			if !fresh || s.State != api.ServiceRunning {
				down = time.Now()
				if !told && s.Detail != "" && time.Since(began) >= patience {
					told = true
					d.Say("%s is %s: %s", s.Name, s.State, d.Quoted(ctx, s).Detail)
				}
				return false, control.Failure(s)
			}
			return time.Since(down) >= proof, nil
		}
		down = time.Now()
		if b, _ := service.StandbyOn(s, draft.device); d.showCopy(b) || b.Cause == api.CauseSupervisorStarts {
			return false, nil
		} else if !b.Ready {
			return false, errNotReady
		}
		return s.Device != "" || s.State == api.ServiceStopped, nil
	})
}

// failureOf returns the reason why a service that ran here does not run now, or nil. An interrupt or the
// timeout counts, because nobody would undo the change later.
func failureOf(ctx context.Context, name string, s api.Service, device string, err error) error {
	here, _ := service.StandbyOn(s, device)
	switch {
	case err == nil || s.State == api.ServiceRunning:
		return nil
	case s.State == api.ServiceFailing:
		return fmt.Errorf("%s is failing: %s", s.Name, s.Detail)
	case errors.Is(err, errNotReady) && s.Device == "":
		return fmt.Errorf("this device cannot run %s: %s", s.Name, here.Reason)
	case ctx.Err() != nil && (s.Device == device || s.Device == ""):
		return fmt.Errorf("the command has ended before %s ran (%s)", name, cmp.Or(s.Detail, s.State))
	}
	return nil
}

// tellOutcome waits for the result of Add, and says it.
func (d *Device) tellOutcome(ctx context.Context, draft *draft, restarted bool) error {
	name := draft.Spec.Name
	s, err := d.awaitRun(ctx, draft, restarted)
	if failure := failureOf(ctx, name, s, draft.device, err); failure != nil && draft.undoMode() != stay {
		return d.undo(ctx, draft, failure)
	}
	here, _ := service.StandbyOn(s, draft.device)
	switch {
	case service.Copying(here):
		d.Say("The copy goes on in the background (%s). See: edgeraft service status %s", service.DescribeProgress(*here.Data), name)
		return nil
	case errors.Is(err, errNotReady):
		d.Say("This device is not ready to run %s: %s", name, here.Reason)
		return nil
	case err != nil:
		return err
	case s.Device == draft.device:
		d.Say("%s runs here.", name)
	case s.Device == "":
		d.Say("%s is stopped. This device is a ready standby.", name)
	default:
		d.Say("%s runs on %s. This device is a ready standby.", name, s.DeviceName)
	}
	if own := here.Version; here.Differs != "" {
		d.Say("  Note: it goes last, because %s.", here.Differs)
	} else if own != "" && s.Version != "" && own != s.Version {
		d.Say("  Note: this device has %s, and %s has %s.", own, s.DeviceName, s.Version)
	}
	if draft.defined == nil || len(service.Unaccepted(draft.Spec, *draft.defined)) > 0 {
		d.Say("Now type on each other device that has it: sudo edgeraft service add %s", name)
	}
	return nil
}
