package catalog

import (
	"fmt"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// activeUnits has a link for each active unit. journald reads these links, too. The agent's sandbox
// allows this, and it costs no connection to systemd.
const activeUnits = "/run/systemd/units/invocation:"

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func wrapped(name string) bool { return exists(service.WrapperDropIn(name + ".service")) }

// AddUnits adds to the reports of this device what no supervisor can tell: that it does not run, or that
// a unit of a service runs without protection.
func AddUnits(reports map[string]api.ProgramReport, specs []service.Spec) {
	for _, spec := range specs {
		report := reports[spec.Name]
		supervisor := service.SupervisorUnit(spec.Name)
		old := wrapped(spec.Name)
		if !old && exists(activeUnits+supervisor) {
			report.Warnings = slices.Concat(report.Warnings, oldSupervisor(spec, report))
		}
		switch {
		case report.State != "":
		case old:
			report.State = service.StateWrapped
		case exists(service.UnitDir + "/" + supervisor):
			report.State = api.ProgramNotReady
			report.Cause = api.CauseNoSupervisor
			report.Detail = "its supervisor does not run: sudo systemctl restart " + supervisor
		}
		warn := func(w api.ServiceWarning) {
			w.Next = "sudo edgeraft service add " + spec.Name
			report.Warnings = append(slices.Clip(report.Warnings), w)
		}
		if old {
			warn(api.ServiceWarning{Cause: api.CauseOldDropIn, Text: "it has the drop-in of an earlier release, which does not follow the definition"})
		}
		for _, unit := range spec.Units {
			protected := exists(service.GateDropIn(unit)) || (old && unit == spec.Name+".service")
			if !protected && exists(activeUnits+unit) {
				warn(api.ServiceWarning{Code: api.WarningUnprotected, Cause: api.WarningUnprotected, Subject: unit, Text: unit + " runs unprotected, so there may be two copies"})
			}
		}
		if report.State != "" || len(report.Warnings) > 0 {
			reports[spec.Name] = report
		}
	}
}

// oldSupervisor warns of a supervisor up to release 0.4, which may leave the copies of a database corrupt. A later one
// gets no warning, because an automatic upgrade must raise no alarm. The finding old_supervisor names it.
func oldSupervisor(spec service.Spec, report api.ProgramReport) []api.ServiceWarning {
	if report.State == "" || report.Generation > 0 {
		return nil
	}
	next := "sudo systemctl restart " + service.SupervisorUnit(spec.Name)
	switch {
	case report.Token == 0:
	case len(spec.Data) > 0: // a plain restart may move the service to a copy that this supervisor has left corrupt
		next = fmt.Sprintf("sudo edgeraft service stop %[1]s && %[2]s && sudo edgeraft service start %[1]s", spec.Name, next)
		next += "   after a backup, once all devices are upgraded"
	default:
		next += "   which restarts the service"
	}
	return []api.ServiceWarning{{Cause: api.CauseOldSupervisor, Text: "its supervisor is of an earlier release, and ignores newer options", Next: next}}
}
