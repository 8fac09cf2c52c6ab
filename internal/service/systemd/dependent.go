package systemd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service/profile"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Dependent is a unit or a template that depends on a service, and does not move with it.
type Dependent struct {
	Name     string
	On       string   // the unit that it names
	Triggers []string // the timers, paths and sockets that start it
	Needs    bool     // it does not merely want the service
	Job      bool     // it runs and ends
	Enabled  bool     // this device starts it by itself

	asks   bool     // it has `service holds` as its own condition
	awaits []string // the units of the service that must be active before a guarded job
}

// dependentFacts is what systemd tells about a Dependent.
type dependentFacts struct {
	oneshot, transient bool
	stays              bool // active, by RemainAfterExit= or Restart=always
	runs               bool
	supervised         bool // as a unit of another service
	installed          bool // by `systemctl enable`
	inActiveTarget     bool
	comesAlong         bool // the service starts it
	triggers           []string
	triggered          bool // one of them is active or enabled
	asks               bool
}

func (f dependentFacts) isJob() bool {
	if f.stays || f.transient {
		return false
	}
	return f.oneshot || slices.ContainsFunc(f.triggers, func(name string) bool { return filepath.Ext(name) == ".timer" })
}

func (f dependentFacts) enabled() bool {
	switch {
	case f.supervised:
		return f.runs
	case f.triggered || f.inActiveTarget:
		return true
	case f.installed && !f.comesAlong:
		return true
	case f.oneshot || f.isJob():
		return false
	}
	return f.runs
}

// Guarded reports whether edgeraft lets the unit start only on the holder. A program that keeps running gets no guard,
// because it may reach the service at its virtual IP, and nothing would start it when the service arrives.
func (d Dependent) Guarded() bool { return d.Job && d.Needs }

func (d Dependent) runsOnHolder() bool {
	if d.asks {
		return d.Job
	}
	return d.Guarded()
}

func (d Dependent) label() string {
	if len(d.Triggers) == 0 {
		return d.Name
	}
	return fmt.Sprintf("%s (started by %s)", d.Name, strings.Join(d.Triggers, ", "))
}

// cures returns what a person can do, apart from --accept.
func (d Dependent) cures(service, device string) string {
	prefer := "keep the service here with --prefer " + format.Word(device)
	switch {
	case d.runsOnHolder():
		return "Enable it on each device, or " + prefer
	case d.Job:
		return fmt.Sprintf("Give it Requires=%s to run it only where %s runs, point it at the virtual IP, or %s", d.On, service, prefer)
	}
	return "Point it at the virtual IP and drop the dependency, move it along with --unit, or " + prefer
}

// Note returns the words of `service add`, or "" for a unit that is not in use and can do without the service.
func (d Dependent) Note(service, device string) string {
	accept := "--accept " + format.Word(d.Name)
	switch {
	case !d.Needs && !d.Enabled:
		return ""
	case d.runsOnHolder():
		return fmt.Sprintf("%s depends on %s, so it runs only while this device holds %s. %s. If it uses the virtual IP, and is to run here anyway: %s",
			d.label(), d.On, service, d.cures(service, device), accept)
	}
	return fmt.Sprintf("%s depends on %s, and stays on this device while %s is elsewhere. %s. If that is meant: %s", d.label(), d.On, service, d.cures(service, device), accept)
}

// EnabledJobs returns the value of profile.Profile.Jobs.
func EnabledJobs(all []Dependent) []string {
	jobs := []string{}
	for _, d := range all {
		if d.Job && d.Enabled {
			jobs = append(jobs, d.Name)
		}
	}
	return jobs
}

// Stranded returns the warnings of a device on which the service does not run.
func Stranded(all []Dependent, service, device string, holder profile.Holder) (warnings []api.ServiceWarning) {
	for _, d := range all {
		lacking := holder.Profile.Jobs != nil && !slices.Contains(holder.Profile.Jobs, d.Name)
		var text string
		switch {
		case !d.Enabled:
			continue
		case !d.runsOnHolder():
			text = fmt.Sprintf("%s depends on %s, but the service is on %s", d.label(), d.On, holder.Name)
		case lacking:
			text = fmt.Sprintf("%s runs nowhere, because %s has the service but not this job", d.label(), holder.Name)
		default:
			continue
		}
		next := format.Command("sudo edgeraft service add %s --accept %s   if that is meant", service, d.Name)
		if d.Guarded() { // --accept would let it run without the service
			next = format.Command("sudo edgeraft service move %s %s   until each device has the job", service, device)
		}
		warnings = append(warnings, api.ServiceWarning{Cause: api.CauseDependent, Subject: d.Name, Text: text + ". " + d.cures(service, device), Next: next})
	}
	return warnings
}
