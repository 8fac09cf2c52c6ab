package service

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// NoAddress returns the warning of a device that it cannot hold the virtual IP of a service.
func NoAddress(s api.Service, deviceName string) (api.ServiceWarning, bool) {
	for _, w := range s.Warnings {
		if w.Code == api.WarningNoAddress && w.DeviceName == deviceName {
			return w, true
		}
	}
	return api.ServiceWarning{}, false
}

// AddressedStandby returns a ready standby that can hold the virtual IP.
func AddressedStandby(s api.Service) (api.Standby, bool) {
	for _, b := range s.Standbys {
		if _, lacks := NoAddress(s, b.DeviceName); b.Ready && !lacks {
			return b, true
		}
	}
	return api.Standby{}, false
}

// assessAddress counts a standby without the virtual IP as ready only if no device can hold it.
func (s *Status) assessAddress(holder Device) {
	_, holderLacks := NoAddress(s.Service, holder.Name)
	if _, found := AddressedStandby(s.Service); !found && (!holder.Alive || holderLacks) {
		return
	}
	for i := range s.Standbys {
		b := &s.Standbys[i]
		if w, lacks := NoAddress(s.Service, b.DeviceName); lacks && b.Ready {
			b.Ready = false
			b.Reason = w.Text
			b.Cause = api.WarningNoAddress
			s.Warnings = slices.DeleteFunc(s.Warnings, func(other api.ServiceWarning) bool { return other == w })
		}
	}
}
