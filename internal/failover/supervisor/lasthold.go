package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// lastHold is kept on the device that has held the lock last. It has all that a start without the cluster needs.
type lastHold struct {
	storedPin
	// Forced says that a person has confirmed that the other devices are off.
	Forced bool `json:"forced,omitempty"`
	// Rests says that the service was stopped or the device drained, so that it must not run alone.
	Rests bool `json:"rests,omitempty"`
}

// after returns what a device knows after an order. nil stands for one that is not the last holder.
func (h *lastHold) after(order api.ServiceOrder) *lastHold {
	holds := order.Holder == order.Device
	rests := !mayHold(order)
	upToDate := h != nil && order.Spec != nil && h.Lock.Token == order.Token && h.Spec.Version == order.Spec.Version
	switch {
	case h != nil && h.Forced:
		return h
	case order.Spec == nil || (order.Holder != "" && !holds):
		return nil
	case holds && (!upToDate || h.Rests != rests):
		held := api.Lock{Name: order.Spec.Name, Owner: order.Device, Token: order.Token, TTLMS: cmp.Or(order.Spec.TTLMS, int64(lock.DefaultTTL))}
		return &lastHold{storedPin: storedPin{held, *order.Spec}, Rests: rests}
	case h != nil && rests && !h.Rests:
		return &lastHold{storedPin: h.storedPin, Rests: true}
	}
	return h
}

// mayHold reports whether an order leaves the service to this device.
func mayHold(order api.ServiceOrder) bool {
	wanted := order.Spec != nil && !order.Spec.Stopped && !order.Drained
	return wanted && (order.Holder == "" || order.Holder == order.Device)
}

// lastHoldFile keeps a lastHold across reboots. It is safe for concurrent use.
type lastHoldFile struct {
	path    string
	writing sync.Mutex
	hold    atomic.Pointer[lastHold]
}

// load goes on without a file that it cannot read. The device then only runs the service with a quorum.
func (f *lastHoldFile) load(path string) {
	f.path = path
	var stored lastHold
	err := smallfile.ReadJSON(f.path, maxPinBytes, &stored)
	if err == nil {
		f.hold.Store(&stored)
	} else if !errors.Is(err, fs.ErrNotExist) {
		logf("this device cannot run the service alone: read %s: %v", f.path, err)
	}
}

// change also counts if the card refuses it, until the supervisor ends.
func (f *lastHoldFile) change(next func(*lastHold) *lastHold) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	before := f.hold.Load()
	after := next(before)
	if after == before {
		return nil
	}
	f.hold.Store(after)
	if err := f.write(after); err != nil {
		return fmt.Errorf("record the last holder: %w", err)
	}
	return nil
}

func (f *lastHoldFile) write(h *lastHold) error {
	if h == nil {
		return smallfile.Remove(f.path)
	}
	return smallfile.ReplaceJSON(f.path, h)
}
