package health

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// A full disk stops the copies of all services on its device. It is one finding.

// starvedOn returns the services whose data has no room on a device.
func (f *Facts) starvedOn(device string) (names []string) {
	for _, s := range f.Services {
		if slices.ContainsFunc(s.Warnings, func(w api.ServiceWarning) bool { return w.Full && w.DeviceName == device }) {
			names = append(names, s.Name)
		}
	}
	return names
}

// tellsOfDisk reports whether the agent of a member has a finding about its full disk.
func (f *Facts) tellsOfDisk(id string) bool {
	if id == f.Status.Node.ID {
		return len(diskFull(f)) > 0 || len(diskLow(f)) > 0
	}
	return slices.ContainsFunc(f.Reports, func(r Report) bool { return r.Device == id && (r.Code == "disk_full" || r.Code == "disk_low") })
}

// dataStuck adds the full disks that no agent tells of. A copy needs more room than the log, and may be on another disk.
func dataStuck(f *Facts) []found {
	all := perService(copiesStuck)(f)
	for _, m := range f.Status.Members {
		device := f.nameOf(m.ID)
		if names := f.starvedOn(device); len(names) > 0 && !f.tellsOfDisk(m.ID) && f.Status.Cluster.Leader != "" {
			all = append(all, found{
				device: device,
				text:   "The disk of " + device + " is nearly full.",
				detail: "It has no room for the data of " + strings.Join(names, ", ") + ".",
				next:   "df -h   (on " + device + ")",
			})
		}
	}
	return all
}

// lacksOnlyRoom reports whether a service has standbys, and the disks of all are full.
func lacksOnlyRoom(s service.Status) bool {
	hasRoom := func(b api.Standby) bool {
		return !slices.ContainsFunc(s.Warnings, func(w api.ServiceWarning) bool { return w.Full && w.DeviceName == b.DeviceName })
	}
	return len(s.Standbys) > 0 && !slices.ContainsFunc(s.Standbys, hasRoom)
}
