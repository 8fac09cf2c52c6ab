package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
)

var errUnheard = errors.New("it waits for the cluster")

// facts has all that a supervisor knows when it decides.
type facts struct {
	accepted service.Spec
	order    *api.ServiceOrder // nil before the first answer of the cluster
	pinned   *service.Spec     // the definition that was stored with a pin, or nil
	survivor *service.Spec     // the definition of a run of an earlier supervisor, or nil
	problem  error             // of the last inspection
	older    error             // an image or package is older than one that has used the data
	byHand   bool              // a person has started containers that wait for the next run
	holds    bool
	lone     lonePhase
}

// plan is what a supervisor should do. A change of a plan that competes restarts the service in place.
type plan struct {
	compete  bool
	notReady string // "" if it competes, or if the service is stopped
	why      reason.Reason

	ttl      time.Duration
	fast     bool
	address  string
	prefer   string
	restarts uint64
}

// spec returns the newest definition that this device knows, or nil.
func (f facts) spec() *service.Spec {
	if f.order != nil {
		return f.order.Spec
	}
	return cmp.Or(f.pinned, f.survivor)
}

func (f facts) plan() plan {
	spec := f.spec()
	// A service that runs is better than none, so a holder goes on although it could not take over.
	runs := f.survivor != nil || (f.holds && f.order != nil)
	keeps := f.pinned != nil || (runs && !f.mustLeave())
	err := f.notReady()
	switch {
	case err != nil && (spec == nil || spec.Stopped || !keeps):
		return plan{notReady: err.Error(), why: reason.Of(err)}
	case spec.Stopped:
		return plan{}
	}
	return competing(*spec)
}

func (f facts) mustLeave() bool {
	if f.order == nil {
		return false
	}
	return f.order.Drained || f.order.Shutdown || reservation(*f.order) != nil
}

func competing(spec service.Spec) plan {
	return plan{compete: true, ttl: service.TTL(spec), fast: spec.Fast, address: spec.Address, prefer: spec.Prefer, restarts: spec.Restarts}
}

// rests reports whether the service waits for a person, who may end that with a start on the last holder.
func (f facts) rests() bool {
	spec := f.spec()
	return spec != nil && (spec.Stopped || f.older != nil)
}

// shutsDown reports whether the service only stops because the cluster does. It then returns to this device.
func (f facts) shutsDown() bool { return f.order != nil && f.order.Shutdown && !f.order.Drained }

// handsOver reports whether the service only leaves this device because that is drained.
func (f facts) handsOver() bool {
	onlyDrained := f.order != nil && f.order.Drained && !f.order.Shutdown
	return f.holds && onlyDrained && f.order.Spec != nil && !f.order.Spec.Stopped
}

// notReady returns the reason why this device must not take the service over.
func (f facts) notReady() error {
	switch {
	case f.order == nil || f.lone == listening:
		return errUnheard
	case f.order.Spec == nil:
		err := fmt.Errorf("the cluster has no such service; if its failover was ended, type `sudo edgeraft service remove %s`, and otherwise: sudo edgeraft service add %[1]s", f.accepted.Name)
		return reason.With(api.CauseUndefined, "", err)
	case f.order.Drained:
		return reason.New(api.CauseDrained, "the device is drained")
	case f.order.Shutdown:
		return errors.New("the quorum ends with devices that shut down")
	case reservation(*f.order) != nil:
		return reservation(*f.order)
	case f.order.Pin != 0 && f.pinned == nil && !f.holds:
		return errors.New("it gives up a pin that it has not stored")
	}
	if parts := service.Unaccepted(*f.order.Spec, f.accepted); len(parts) > 0 {
		accept := f.accepted.Name
		if f.order.Spec.ComposeSum != f.accepted.ComposeSum && f.order.Spec.Compose != "" {
			accept += " --fetch"
		}
		err := fmt.Errorf("the definition has changed (%s); to accept it, type there: sudo edgeraft service add %s", strings.Join(parts, ", "), accept)
		return reason.With(api.CauseUnaccepted, "", err)
	}
	if f.byHand { // both are about the configuration that these containers replace
		return nil
	}
	return cmp.Or(f.problem, f.older)
}

// outOfTurn returns the reason why the cluster would not give the next run to its last holder.
func (f facts) outOfTurn() error {
	if f.order == nil {
		return nil // the other devices may still be booting
	}
	f.byHand = true
	if err := f.notReady(); err != nil {
		return err
	}
	if f.order.Holder != "" && f.order.Holder != f.order.Device {
		return reconcile.ErrStandby
	}
	return nil
}
