package doctor

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// watchdogState is "active" while a program feeds the hardware watchdog (sysfs-class-watchdog in Linux's ABI documentation).
const watchdogState = "sys/class/watchdog/watchdog0/state"

// watchdog suggests the hardware watchdog where there are supervised services. It is the only fence that
// works when systemd itself hangs.
func (h host) watchdog(status *api.Status) []Finding {
	state, err := h.read(watchdogState)
	if err != nil || status == nil || !slices.ContainsFunc(status.Services, func(s api.Service) bool { return s.Spec != nil }) {
		return nil
	}
	if state == "active" {
		return []Finding{found(groupMachine, "watchdog", OK, "the hardware watchdog is in use")}
	}
	return []Finding{found(groupMachine, "watchdog", Note, "the hardware watchdog is not in use, so a device that hangs does not restart").
		do("set RuntimeWatchdogSec=10 in /etc/systemd/system.conf").typing("sudo systemctl daemon-reexec")}
}
