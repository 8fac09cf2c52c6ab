package service

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// MayTakeBack reports whether a device that the service has left at a shutdown may claim it now. A person who has stopped a
// part on the holder may be in the middle of a restore. And the claim of a device that only stood in could reach the
// cluster just after the service has returned to an earlier one.
func MayTakeBack(s api.Service, device string) bool {
	if s.Spec == nil {
		return true
	}
	competes := func(id string) bool {
		claims := func(b api.Standby) bool { return b.Device == id && b.Ready && !b.Failed && b.Differs == "" }
		return id == s.Device || slices.ContainsFunc(s.Standbys, claims)
	}
	earlier := s.Spec.ReturnsTo[:max(slices.Index(s.Spec.ReturnsTo, device), 0)]
	return !AwaitsPerson(s) && !slices.ContainsFunc(earlier, competes)
}
