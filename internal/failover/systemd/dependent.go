package systemd

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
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

	asks      bool     // it has `service holds` as its own condition
	awaits    []string // the units of the service that must be active before a guarded job
	behindJob bool     // it needs a guarded job
	heldHere  string   // another service that it needs, and that this device holds
}

// Place is a service on this device, for the advice about its dependents.
type Place struct {
	Service, Device string
	Preferred       bool // by --prefer
}

// PlaceOf takes the ID and the name of this device.
func PlaceOf(spec service.Spec, id, name string) Place {
	return Place{Service: spec.Name, Device: name, Preferred: spec.Prefer != "" && slices.Contains([]string{id, name}, spec.Prefer)}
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
// because it may reach the service at its virtual IP, unless it would then start without a job that it needs.
func (d Dependent) Guarded() bool {
	if d.Job {
		return d.Needs
	}
	return d.behindJob
}

func (d Dependent) runsOnHolder() bool {
	if d.asks {
		return d.Job
	}
	return d.Job && d.Needs
}

func (d Dependent) label() string {
	if len(d.Triggers) == 0 {
		return d.Name
	}
	return fmt.Sprintf("%s (started by %s)", d.Name, strings.Join(d.Triggers, ", "))
}

// cures returns what a person can do, apart from --accept.
func (d Dependent) cures(at Place) string {
	prefer := "keep the service here with --prefer " + format.Word(at.Device)
	if at.Preferred {
		prefer = format.Command("bring the service here with `sudo edgeraft service move %s %s`", at.Service, at.Device)
	}
	switch {
	case d.runsOnHolder():
		return "Enable it on each device, or " + prefer
	case d.Job:
		return fmt.Sprintf("Give it Requires=%s to run it only where %s runs, point it at the virtual IP, or %s", d.On, at.Service, prefer)
	}
	return "Point it at the virtual IP and drop the dependency, move it along with --unit, or " + prefer
}

// Note returns the words of `service add`, or "" for a unit that is not in use and can do without the service.
func (d Dependent) Note(at Place) string {
	accept := "--accept " + format.Word(d.Name)
	switch {
	case !d.Needs && !d.Enabled:
		return ""
	case d.runsOnHolder() || d.behindJob:
		return fmt.Sprintf("%s depends on %s, so it runs only while this device holds %s. %s. If it uses the virtual IP, and is to run here anyway: %s",
			d.label(), d.On, at.Service, d.cures(at), accept)
	}
	return fmt.Sprintf("%s depends on %s, and stays on this device while %s is elsewhere. %s. If that is meant: %s", d.label(), d.On, at.Service, d.cures(at), accept)
}

// Starters returns what `service remove` disables, because the unit loses its guard and would start the service.
func (d Dependent) Starters() []string {
	switch {
	case !d.Guarded() || !d.Enabled:
		return nil
	case len(d.Triggers) > 0:
		return d.Triggers
	}
	return []string{d.Name}
}

// RemovalNote returns the words of `service remove` about a program that has run here without the service all along, and so
// stays enabled. It is "" for any other unit.
func (d Dependent) RemovalNote() string {
	if d.Guarded() || !d.Enabled {
		return ""
	}
	return fmt.Sprintf("%s depends on %s, and would start a second copy of it here. Drop that dependency, or type: sudo systemctl disable %s",
		d.label(), d.On, cmp.Or(strings.Join(d.Triggers, " "), d.Name))
}

// torn is the warning for a job whose services are on different devices.
func (d Dependent) torn(at Place, holder string) api.ServiceWarning {
	return api.ServiceWarning{
		Cause: api.CauseDependent, Subject: d.Name,
		Text: fmt.Sprintf("%s runs nowhere, because it needs both %s, which is on %s, and %s, which is on %s. Keep them on one device", d.label(), at.Service, holder, d.heldHere, at.Device),
		Next: format.Command("sudo edgeraft service move %s %s", at.Service, at.Device),
	}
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
func Stranded(all []Dependent, at Place, holder profile.Holder) (warnings []api.ServiceWarning) {
	for _, d := range all {
		lacking := holder.Profile.Jobs != nil && !slices.Contains(holder.Profile.Jobs, d.Name)
		var text string
		switch {
		case !d.Enabled:
			continue
		case !d.runsOnHolder():
			text = fmt.Sprintf("%s depends on %s, but the service is on %s", d.label(), d.On, holder.Name)
		case d.heldHere != "":
			warnings = append(warnings, d.torn(at, holder.Name))
			continue
		case lacking:
			text = fmt.Sprintf("%s runs nowhere, because %s has the service but not this unit", d.label(), holder.Name)
		default:
			continue
		}
		next := format.Command("sudo edgeraft service add %s --accept %s   if that is meant", at.Service, d.Name)
		if d.Job && d.Needs { // --accept would let it run without the service
			next = format.Command("sudo edgeraft service move %s %s   until each device has the unit", at.Service, at.Device)
		}
		warnings = append(warnings, api.ServiceWarning{Cause: api.CauseDependent, Subject: d.Name, Text: text + ". " + d.cures(at), Next: next})
	}
	return warnings
}
