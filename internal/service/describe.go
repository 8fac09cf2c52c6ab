package service

import (
	"cmp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// Describe returns the state of a service in one line, such as "failing on attic, pinned: no image".
func Describe(s api.Service) string {
	text := s.State
	if s.Device != "" {
		text += " on " + s.DeviceName
	}
	if s.Pinned {
		text += ", pinned"
	}
	if s.Detail != "" {
		text += ": " + s.Detail
	}
	return text
}

// SameState reports whether nothing but words and figures has changed in the state of a service and of its standbys.
func SameState(a, b api.Service) bool {
	type state struct {
		state, device, cause, subject string
		pinned                        bool
	}
	of := func(s api.Service) state { return state{s.State, s.DeviceName, s.Cause, s.Subject, s.Pinned} }
	return of(a) == of(b) && slices.EqualFunc(a.Standbys, b.Standbys, SameStandby)
}

// DescribeStandbys says of each standby that it is ready, or why it is not.
func DescribeStandbys(s api.Service) string {
	var parts []string
	if ready := Ready(s); len(ready) > 0 {
		parts = append(parts, "ready: "+strings.Join(ready, ", "))
	}
	return cmp.Or(strings.Join(slices.Concat(parts, Unequal(s), NotReady(s)), "; "), "no standby")
}

// Ready returns the names of the standbys that would take the service over.
func Ready(s api.Service) (names []string) {
	for _, b := range s.Standbys {
		if b.Ready {
			names = append(names, b.DeviceName)
		}
	}
	return names
}

// Unequal returns a line for each ready standby that differs from the holder.
func Unequal(s api.Service) (lines []string) {
	for _, b := range s.Standbys {
		if b.Ready && b.Differs != "" {
			lines = append(lines, b.DeviceName+" goes last: "+b.Differs)
		}
	}
	return lines
}

// NotReady returns a line for each other standby, with its reason.
func NotReady(s api.Service) (lines []string) {
	for _, b := range s.Standbys {
		if !b.Ready {
			lines = append(lines, b.DeviceName+" is not ready: "+b.Reason)
		}
	}
	return lines
}

// LockOf returns the lock of a service. A status lists no lock that nobody holds or waits for.
func LockOf(status api.Status, name string) (l api.Lock, listed bool) {
	if i := slices.IndexFunc(status.Locks, func(l api.Lock) bool { return l.Name == name }); i >= 0 {
		return status.Locks[i], true
	}
	return api.Lock{Name: name, State: api.LockFree}, false
}
