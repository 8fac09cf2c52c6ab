package health

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// deviceCauses keep all services from running on a device.
var deviceCauses = []string{api.CauseAbsent, api.CauseDrained, api.CauseDiskFull, api.CauseDockerOff}

// showServices is the command for a finding about several services.
const showServices = "edgeraft service status"

// obstacle is the cause for which a service cannot run on a device.
type obstacle struct{ device, cause string }

// onHolder returns the obstacle on the device that has the lock.
func onHolder(s service.Status) []obstacle { return []obstacle{{s.DeviceName, s.Cause}} }

// onStandbys returns the obstacles on the other devices. A new leader does not know the services of an absent device.
func onStandbys(s service.Status) (all []obstacle) {
	if len(s.Standbys) == 0 {
		return []obstacle{{s.DeviceName, api.CauseNoOtherDevice}}
	}
	for _, b := range s.Standbys {
		if !b.Ready {
			all = append(all, obstacle{b.DeviceName, b.Cause})
		}
	}
	return all
}

// onKeepers returns the obstacles on the devices with the current data.
func (f *Facts) onKeepers(s service.Status) (all []obstacle) {
	for _, m := range f.Status.Members {
		name := f.nameOf(m.ID)
		if !slices.Contains(s.CurrentOn, name) {
			continue
		}
		b, _ := service.StandbyOn(s.Service, m.ID)
		if m.State != api.MemberAlive {
			b.Cause = api.CauseAbsent
		}
		all = append(all, obstacle{name, b.Cause})
	}
	return all
}

// dueTo makes a finding an effect of obstacles, if none of them lies in the service. Services with the same
// obstacles then share a finding, whose title is their number and the predicate.
func (x found) dueTo(obstacles []obstacle, predicate string) []found {
	x.extent = wholeService
	var causes, devices []string
	for _, o := range obstacles {
		if !slices.Contains(deviceCauses, o.cause) && o.cause != api.CauseNoOtherDevice {
			return []found{x}
		}
		causes = append(causes, o.cause)
		devices = append(devices, o.device)
	}
	if len(causes) == 0 {
		return []found{x}
	}
	if alike := slices.Compact(slices.Clone(causes)); len(alike) == 1 {
		causes = alike
	}
	x.cause = strings.Join(causes, ",")
	x.obstructed = devices
	x.extent = wholeCluster
	x.effect = true
	x.title = func(services, _ string) string { return services + " " + predicate + "." }
	return []found{x}
}

// showing gives a finding the command that shows its service.
func (x found) showing(s service.Status) found {
	x.next = showService(s)
	x.nextForAll = showServices
	return x
}

// lacksOnlyRoom reports whether a service has standbys, and the disks of all are full.
func lacksOnlyRoom(s service.Status) bool {
	hasRoom := func(b api.Standby) bool {
		return !slices.ContainsFunc(s.Warnings, func(w api.ServiceWarning) bool { return w.Full && w.DeviceName == b.DeviceName })
	}
	return len(s.Standbys) > 0 && !slices.ContainsFunc(s.Standbys, hasRoom)
}
