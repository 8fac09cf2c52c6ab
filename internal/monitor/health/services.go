package health

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	// downFor is longer than a failover with the usual TTL.
	downFor = 25 * time.Second
	// startsFor is the time that a service may take to start or to stop on its device.
	startsFor = 5 * time.Minute
	// settlesFor hides the moments in which the reports about a plain lock are under way.
	settlesFor = 3 * time.Second
)

// ServiceDevices returns the members with what they have told about their programs.
func (f *Facts) ServiceDevices() (devices []service.Device) {
	for _, m := range f.Status.Members {
		t, told := f.traitsOf(m.ID)
		devices = append(devices, service.Device{
			ID: m.ID, Name: f.nameOf(m.ID), Alive: m.State == api.MemberAlive, Drained: m.Drained,
			Told: told, Waits: t.Waits, Reports: t.Programs, Inherited: t.Inherited, Behind: t.Behind,
		})
	}
	return devices
}

// perService returns a rule that judges each service. Without a leader the states are unknown, and
// another finding says so.
func perService(rule func(f *Facts, s service.Status) []found) func(*Facts) []found {
	return func(f *Facts) (all []found) {
		if f.Status.Cluster.Leader == "" {
			return nil
		}
		for _, s := range f.Services {
			for _, x := range rule(f, s) {
				x.service = s.Name
				all = append(all, x)
			}
		}
		return all
	}
}

func showService(s service.Status) string { return "edgeraft service status " + s.Name }

// whyNotReady lists the standbys that are not ready.
func whyNotReady(s service.Status) string {
	var reasons []string
	for _, g := range unreadyGroups(s.Service) {
		reasons = append(reasons, g.sentence())
	}
	return strings.Join(reasons, " ")
}

// serviceFailing names no device in its text, so that a crash loop that moves is one finding.
func serviceFailing(_ *Facts, s service.Status) []found {
	if s.State != api.ServiceFailing {
		return nil
	}
	next := showService(s)
	if s.Spec != nil {
		next = "sudo edgeraft service logs " + s.Name
	}
	x := found{device: s.DeviceName, text: s.Name + " is failing.", detail: "Its last error: " + s.Detail, next: next}
	if s.Cause == api.CausePartFails {
		x.detail = "Its other parts keep running, so it does not move by itself. " + x.detail
		if service.HasStandby(s.Service) && !s.Pinned {
			x.next = "sudo edgeraft service move " + s.Name + "   (if the cause lies in " + s.DeviceName + "; see first: " + next + ")"
		}
	}
	if w, lacks := service.NoAddress(s.Service, s.DeviceName); lacks {
		x.detail = "The cause may be that " + w.Text + ". " + x.detail
	}
	if s.Device == "" {
		return x.dueTo(onStandbys(s), "are failing")
	}
	return x.dueTo(onHolder(s), "are failing")
}

// inTransit reports whether a service is expected to run, and neither runs nor fails.
func inTransit(s service.Status) bool {
	return s.Permanent && slices.Contains([]string{api.ServiceStarting, api.ServicePaused, api.ServiceStopping, api.ServiceUnknown}, s.State)
}

func (f *Facts) overdue(s service.Status) bool {
	if s.Awaited != "" { // that wait ends by itself
		return s.Down >= f.pace().Extend(startsFor)
	}
	if s.Device == "" || ((s.Pinned || service.WaitsForHolder(s.Service)) && s.State == api.ServiceUnknown) {
		return s.Down >= f.pace().Extend(downFor)
	}
	return s.Down >= f.pace().Extend(startsFor)
}

func serviceDown(f *Facts, s service.Status) []found {
	waitForHolder := "wait for " + s.DeviceName + ", which does not answer"
	switch {
	case !inTransit(s) || !f.overdue(s) || dataOutdated(f, s) != nil:
		return nil
	case s.Device == "":
		x := found{text: s.Name + " runs on no device.", detail: whyNotReady(s)}
		return x.showing(s).dueTo(onStandbys(s), "run on no device")
	case s.Pinned && s.State == api.ServiceUnknown:
		x := found{
			text:   fmt.Sprintf("%s is pinned to %s, which does not answer.", s.Name, s.DeviceName),
			detail: "No other device takes over. Unpin it only if that device is off.",
			next:   "sudo edgeraft service unpin --force " + s.Name,
		}
		return x.dueTo(onHolder(s), waitForHolder)
	case s.State == api.ServiceUnknown && service.WaitsForHolder(s.Service):
		text := fmt.Sprintf("%s waits for %s, which does not answer.", s.Name, s.DeviceName)
		x := found{device: s.DeviceName, text: text, detail: whyNotReady(s)}
		return x.showing(s).dueTo(onHolder(s), waitForHolder)
	}
	x := found{device: s.DeviceName, text: fmt.Sprintf("%s is stuck on %s.", s.Name, s.DeviceName), detail: s.Detail}
	return x.showing(s).dueTo(onHolder(s), "are stuck on "+s.DeviceName)
}

// onTrial reports whether a service has just come from a device on which it failed. Even a program that always
// crashes runs for a moment.
func (f *Facts) onTrial(s service.Status) bool {
	l, held := service.LockOf(f.Status, s.Name)
	if !held || milliseconds(l.SinceMS) >= settlesFor {
		return false
	}
	return s.State == api.ServiceRunning && slices.ContainsFunc(s.Standbys, func(b api.Standby) bool { return b.Failed })
}

func serviceStarting(f *Facts, s service.Status) []found {
	if f.onTrial(s) {
		return []found{{text: s.Name + " is starting.", next: showService(s)}}
	}
	if !inTransit(s) || f.overdue(s) || dataOutdated(f, s) != nil {
		return nil
	}
	if s.Awaited != "" {
		return []found{{cause: s.Cause, text: s.Name + " waits for a device that may have newer data.", detail: s.Awaited, next: showService(s)}}
	}
	text := fmt.Sprintf("%s is %s.", s.Name, s.State)
	if s.State == api.ServiceUnknown {
		text = fmt.Sprintf("No word from %s on %s.", s.Name, s.DeviceName)
	}
	if service.AwaitsPerson(s.Service) {
		text = fmt.Sprintf("%s waits for you to start it on %s.", s.Name, s.DeviceName)
	}
	x := found{text: text, detail: s.Detail}.showing(s)
	if s.Device != "" {
		return x.dueTo(onHolder(s), "wait for "+s.DeviceName)
	}
	if service.HasStandby(s.Service) {
		return []found{x}
	}
	return x.dueTo(onStandbys(s), "wait for a device")
}

// servicesUnconfirmed covers the moments after a start or an election, in which the status still rests on the
// stored locks and on earlier reports.
func servicesUnconfirmed(f *Facts) []found {
	isUnknown := func(s service.Status) bool { return s.Cause == api.CauseUnclaimed }
	awaitsReports := len(f.Services) > 0 && !f.AllTold
	if !f.hasLeader() || (!f.Status.Node.Behind && !awaitsReports && !slices.ContainsFunc(f.Services, isUnknown)) {
		return nil
	}
	return []found{{text: "The devices check which services run.", detail: "This takes some seconds.", next: "edgeraft status"}}
}

// alone returns a finding about a service that runs, and would not fail over. A cluster of one device
// is that way on purpose.
func alone(f *Facts, s service.Status, text, plural string) []found {
	shouldFailOver := s.Permanent && !s.Pinned && len(f.Status.Members) >= 2
	if !shouldFailOver || s.State != api.ServiceRunning || service.HasStandby(s.Service) {
		return nil
	}
	x := found{text: s.Name + text, detail: onlyOn(s) + whyNotReady(s)}.showing(s)
	if len(s.Standbys) == 0 {
		x.detail = "Only " + s.DeviceName + " can run it."
		x.nextForAll = ""
		x.next = "sudo edgeraft service add " + s.Name + "   (on another device)"
		if s.Spec == nil {
			x.next = "edgeraft lock --restart " + s.Name + " -- COMMAND   (on another device, with the same options as on " + s.DeviceName + ", such as --data)"
		}
	}
	return x.dueTo(onStandbys(s), plural)
}

func noStandby(f *Facts, s service.Status) []found {
	if s.Alone < f.pace().Extend(lockAloneFor) || lacksOnlyRoom(s) {
		return nil
	}
	return alone(f, s, " has no ready standby.", "have no ready standby")
}

func awaitingStandby(f *Facts, s service.Status) []found {
	if s.Alone >= f.pace().Extend(lockAloneFor) || (s.Spec == nil && s.Alone < settlesFor) {
		return nil
	}
	return alone(f, s, " waits for a standby.", "wait for a standby")
}

func standbyNotReady(_ *Facts, s service.Status) []found {
	why := whyNotReady(s)
	if why == "" || s.Spec == nil || !service.HasStandby(s.Service) {
		return nil
	}
	x := found{text: "Not all standbys of " + s.Name + " are ready.", detail: why}
	return x.showing(s).dueTo(onStandbys(s), "have a standby that is not ready")
}

// unequal returns a finding about the ready standbys that differ from the holder.
func unequal(s service.Status, text string) []found {
	lines := service.Unequal(s.Service)
	if len(lines) == 0 || s.State != api.ServiceRunning {
		return nil
	}
	return []found{{
		text: text, detail: strings.Join(lines, ". ") + ". Upgrade an older program. Of two files, copy the right one over the other; after a failover that may be the standby's.",
		next: "sudo edgeraft service add " + s.Name + " --accept NAME   (if the file, variable or program NAME is meant to differ)",
	}}
}

func noEqualStandby(_ *Facts, s service.Status) []found {
	if service.HasEqualStandby(s.Service) {
		return nil
	}
	return unequal(s, "No standby would run "+s.Name+" as it runs now.")
}

func standbyDiffers(_ *Facts, s service.Status) []found {
	if !service.HasEqualStandby(s.Service) {
		return nil
	}
	return unequal(s, "Not all standbys would run "+s.Name+" as it runs now.")
}

func serviceVersions(_ *Facts, s service.Status) (all []found) {
	for _, b := range s.Standbys {
		if b.Differs == "" && b.Version != "" && s.Version != "" && b.Version != s.Version {
			all = append(all, found{
				device: b.DeviceName,
				text:   fmt.Sprintf("%s has another version of %s than %s.", b.DeviceName, s.Name, s.DeviceName),
				detail: fmt.Sprintf("It has %s, not %s.", b.Version, s.Version),
				next:   showService(s),
			})
		}
	}
	return all
}

func serviceStopped(_ *Facts, s service.Status) []found {
	if s.Spec == nil || s.State != api.ServiceStopped {
		return nil
	}
	return []found{{text: s.Name + " is stopped.", next: "sudo edgeraft service start " + s.Name}}
}

func servicePinned(_ *Facts, s service.Status) []found {
	if !s.Pinned {
		return nil
	}
	return []found{{
		text:   fmt.Sprintf("%s is pinned to %s, and does not fail over.", s.Name, s.DeviceName),
		next:   "sudo edgeraft service unpin " + s.Name,
		extent: wholeCluster, effect: true,
		title:      func(services, _ string) string { return services + " are pinned, and do not fail over." },
		nextForAll: "sudo edgeraft service unpin --all",
	}}
}

func memberDrained(f *Facts) (all []found) {
	for _, m := range f.Status.Members {
		if m.Drained {
			name := f.nameOf(m.ID)
			x := found{device: name, text: name + " is drained, and runs no service.", next: "sudo edgeraft undrain " + m.ID}
			if i := slices.IndexFunc(f.Status.Services, func(s api.Service) bool { return s.Device == m.ID }); i >= 0 {
				x.text = name + " is drained, but still runs " + f.Status.Services[i].Name + "."
				x.next = "sudo edgeraft drain " + m.ID
			}
			all = append(all, x)
		}
	}
	return all
}

// serviceOf returns the state of a lock's program.
func (f *Facts) serviceOf(lock string) (service.Status, bool) {
	if i, ok := sort.Find(len(f.Services), func(i int) int { return strings.Compare(lock, f.Services[i].Name) }); ok {
		return f.Services[i], true
	}
	return service.Status{}, false
}

// permanent reports whether the rules of this file judge a lock.
func (f *Facts) permanent(lock string) bool {
	s, _ := f.serviceOf(lock)
	return s.Permanent
}
