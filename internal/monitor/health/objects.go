package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

func objectDiffers(f *Facts) (all []found) {
	for _, o := range f.Status.Objects {
		var names []string
		for _, id := range o.Differing {
			names = append(names, f.nameOf(id))
		}
		if len(names) > 0 {
			all = append(all, found{
				subject: o.Name,
				text:    fmt.Sprintf("The object %s has another state on %s than its checkpoint.", o.Name, list(names)),
				detail:  "The devices run different code, or a command does not do the same on each device. The checkpoint counts.",
				next:    "edgeraft objects list   (then correct the program, and restart it on each device)",
			})
		}
	}
	return all
}

func objectStopped(f *Facts) (all []found) {
	for _, o := range f.Status.Objects {
		all = append(all, f.programReports(o.Name, o.Stopped, "reports a problem", "only if it is not to run again; otherwise do what it says")...)
	}
	return all
}

func objectUnsure(f *Facts) (all []found) {
	for _, o := range f.Status.Objects {
		all = append(all, f.programReports(o.Name, o.Unsure, "may have lost a change", "after you have done what it says")...)
	}
	return all
}

// programReports leaves out those of devices that are no members any more.
func (f *Facts) programReports(object string, reports []api.ObjectReport, problem, whenToDismiss string) (all []found) {
	for _, report := range reports {
		if !slices.ContainsFunc(f.Status.Members, func(m api.Member) bool { return m.ID == report.Device }) {
			continue
		}
		device := f.nameOf(report.Device)
		all = append(all, found{
			device:  device,
			subject: object,
			text:    fmt.Sprintf("The program of the object %s %s on %s.", object, problem, device),
			detail:  "It says: " + format.Printable(report.Reason),
			next:    fmt.Sprintf("edgeraft objects dismiss %s   (%s)", object, whenToDismiss),
		})
	}
	return all
}

// upgradePatience is the time for a program to convert the state of an object, and to store the checkpoint.
const upgradePatience = 30 * time.Second

// objectUnsaved warns when a new version gets no checkpoint, and when the commands have used half of the
// room that is left after one fell due.
func objectUnsaved(f *Facts) (all []found) {
	for _, o := range f.Status.Objects {
		switch {
		case f.UnsavedVersionFor[o.Name] > upgradePatience:
			all = append(all, found{
				subject: fmt.Sprint(o.Name, ":", o.Version),
				text:    fmt.Sprintf("No program has stored a checkpoint of version %d of the object %s.", o.Version, o.Name),
				detail:  "Its upgrade has failed, or its program has ended. Programs with an earlier version cannot run any more. No command is dropped.",
				next:    "edgeraft objects list   (then read the log of its program, correct that, and start it)",
			})
		case o.CommandBytes > (o.CheckpointBytes+o.LimitBytes)/2:
			all = append(all, found{
				subject: o.Name,
				text:    fmt.Sprintf("No program stores a checkpoint of the object %s.", o.Name),
				detail: "Its program does not run, its state is too large or of a type that cannot be stored, or the cluster has no room. " +
					"No command is dropped, but the object takes no more at " + format.Size(uint64(o.LimitBytes)) + ".",
				next: "edgeraft objects list   (then start its program, and read its log)",
			})
		}
	}
	return all
}
