package failover

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/service"
)

// A service returns to the device that it has left at an orderly shutdown. The definition has that way home, so that a
// person on any device can overrule it, and so that devices which reboot one after the other agree on the first one.

// maxReturns limits Spec.ReturnsTo. A further device takes nothing back.
const maxReturns = 8

// Leave notes that the holder shuts down. waits says that the whole service waits for a person there, whose work on
// the data may be half done.
func Leave(s *service.Spec, holder string, waits bool) (changed bool) {
	if s.Stopped || s.PinnedTo != "" {
		return false
	}
	if waits && s.ReservedFor != holder {
		s.ReservedFor = holder
		changed = true
	}
	hasRoom := len(s.ReturnsTo) < maxReturns && !slices.Contains(s.ReturnsTo, holder)
	if hasRoom && s.Prefer == "" {
		s.ReturnsTo = append(slices.Clip(s.ReturnsTo), holder)
		changed = true
	}
	return changed
}

// Arrive notes that the service runs on a device. The devices that it has left since that one have only stood in. A
// pin or a preference is a person's word on where it belongs.
func Arrive(s *service.Spec, holder string) (changed bool) {
	kept := slices.Index(s.ReturnsTo, holder)
	switch {
	case s.PinnedTo != "" || s.Prefer != "":
		kept = 0
	case kept < 0:
		kept = len(s.ReturnsTo)
	}
	released := s.ReservedFor == holder
	if released {
		s.ReservedFor = ""
	}
	changed = released || kept < len(s.ReturnsTo)
	s.ReturnsTo = s.ReturnsTo[:kept]
	return changed
}

// Place notes that a person wants the service on a device, so that no other one takes it back.
func Place(s *service.Spec, device string) (changed bool) {
	return dropReturns(s, func(id string) bool { return id != device })
}

// Shun notes that a person wants the service off a device.
func Shun(s *service.Spec, device string) (changed bool) {
	released := s.ReservedFor == device
	if released {
		s.ReservedFor = ""
	}
	return dropReturns(s, func(id string) bool { return id == device }) || released
}

func dropReturns(s *service.Spec, dropped func(id string) bool) (changed bool) {
	before := len(s.ReturnsTo)
	s.ReturnsTo = slices.DeleteFunc(slices.Clone(s.ReturnsTo), dropped)
	return len(s.ReturnsTo) < before
}

// Returns reports whether a device is to take the service back.
func Returns(s service.Spec, device string) bool {
	overruled := s.PinnedTo != "" || s.Prefer != ""
	return !overruled && slices.Contains(s.ReturnsTo, device)
}

// StandsIn reports whether the service would only run on a device until another one is back.
func StandsIn(s service.Spec, device string) bool {
	return len(s.ReturnsTo) > 0 && s.ReturnsTo[0] != device
}

// ReservedElsewhere reports whether a device must leave the service to another one.
func ReservedElsewhere(s service.Spec, device string) bool {
	return s.ReservedFor != "" && s.ReservedFor != device
}

// OrderStart notes a person's command to start all parts, on any device that is ready.
func OrderStart(s *service.Spec) {
	s.Stopped = false
	s.ReservedFor = ""
	s.Restarts++
}
