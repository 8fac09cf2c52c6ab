package health

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// withheld takes the place of a program's own words, which may quote a value or a command line.
const withheld = "(only `sudo edgeraft status` shows this text)"

// PublicStatus returns the judged status for the web page, whose readers are not administrators. It has the same
// findings as the full one, without the words of programs and without the names of keys.
func PublicStatus(f Facts) api.Status {
	f.MainPrefix = ""
	f.FailedJobs = slices.Clone(f.FailedJobs)
	for i := range f.FailedJobs {
		f.FailedJobs[i].Cause = withheld
	}
	f.Status.Objects = slices.Clone(f.Status.Objects)
	for i, o := range f.Status.Objects {
		f.Status.Objects[i].Stopped = withoutReasons(o.Stopped)
		f.Status.Objects[i].Unsure = withoutReasons(o.Unsure)
	}
	f.Status.Findings, f.Status.Answer = Judge(&f)
	return f.Status
}

func withoutReasons(reports []api.ObjectReport) (public []api.ObjectReport) {
	for _, report := range reports {
		public = append(public, api.ObjectReport{Device: report.Device, Reason: withheld})
	}
	return public
}
