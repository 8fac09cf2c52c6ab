package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// lagFor is the lag from which a standby is a finding, although it may still take over.
const lagFor = 30 * time.Second

// ownFindings has the codes of the warnings that are findings of their own.
var ownFindings = []string{
	api.WarningDataStuck, api.WarningDataChoice, api.WarningDataWear, api.WarningDataKept,
	api.WarningDataDamaged, api.WarningDataHistory, api.WarningDataLeftOut, api.WarningDataLost, api.WarningDataUnsent,
	api.WarningDataEdited, api.WarningDataVolatile, api.WarningNoPacketGate,
}

// warnings returns the rule for the warnings with one of these codes, or for all others if code is "".
func warnings(code string) func(*Facts) []found {
	return perService(func(f *Facts, s service.Status) []found {
		s.Warnings = slices.DeleteFunc(slices.Clone(s.Warnings), func(w api.ServiceWarning) bool {
			if slices.Contains(ownFindings, w.Code) {
				return w.Code != code || w.Full
			}
			return code != "" || w.Code == api.WarningNoAddress
		})
		return serviceWarning(f, s)
	})
}

// copiesStuck returns one finding for each reason, which may apply to several devices. It leaves out what the finding of a
// service that does not run tells already.
func copiesStuck(f *Facts, s service.Status) []found {
	var reasons []api.ServiceWarning
	devices := map[string][]string{}
	for _, w := range s.Warnings {
		if w.Code != api.WarningDataStuck || w.Full || explainsOutage(f, s, w) {
			continue
		}
		if devices[w.Text] == nil {
			reasons = append(reasons, w)
		}
		devices[w.Text] = append(devices[w.Text], w.DeviceName)
	}
	s.Warnings = reasons
	all := serviceWarning(f, s)
	for i, w := range reasons {
		all[i].text = fmt.Sprintf("%s on %s: %s.", s.Name, list(devices[w.Text]), w.Text)
	}
	return all
}

// followsFromWait matches the warnings of a holder on which a person has stopped the service, and may restore it.
var followsFromWait = lazy.Regexp(`^a folder is missing|: the program was stopped`)

// explainsOutage reports whether a warning has the error with which a service fails, or for which its device does not
// start a service that waits for its data. A service that waits for a person has no new data to copy.
func explainsOutage(f *Facts, s service.Status, w api.ServiceWarning) bool {
	_, reason, ok := strings.Cut(w.Text, ": ")
	switch {
	case !ok:
		return false
	case service.AwaitsPerson(s.Service) && w.DeviceName == s.DeviceName && followsFromWait().MatchString(w.Text):
		return true
	case s.State == api.ServiceFailing:
		return strings.HasSuffix(s.Detail, reason)
	}
	return dataOutdated(f, s) != nil && slices.ContainsFunc(s.Standbys, func(b api.Standby) bool {
		return b.DeviceName == w.DeviceName && b.Reason == reason
	})
}

func dataKept(f *Facts) []found {
	return merged(warnings(api.WarningDataKept)(f), "Data that only one device had is kept until you drop it.")
}

func dataHistory(f *Facts) []found {
	return merged(warnings(api.WarningDataHistory)(f), "Restore points have ended early, lack a file, or wait for room.")
}

// merged returns one finding for all services and devices.
func merged(all []found, text string) []found {
	if len(all) < 2 {
		return all
	}
	var places []string
	for _, x := range all {
		places = append(places, x.service+" on "+x.device)
	}
	return []found{{
		text:   text,
		detail: "This concerns " + strings.Join(places, ", ") + ".",
		next:   format.Command("sudo edgeraft data list %s", all[0].service),
	}}
}

// dataOutdated tells of a service that waits for the device with its current data.
func dataOutdated(f *Facts, s service.Status) []found {
	waits := s.Device == "" && inTransit(s) && s.Down >= settlesFor
	onlyOutdated := !service.HasStandby(s.Service) && len(s.Outdated) > 0
	if !waits || !onlyOutdated {
		return nil
	}
	x := found{text: s.Name + " waits for its current data.", detail: onlyOn(s) + whyNotReady(s), next: s.UseCommand() + "   (accepts an older copy)"}
	if s.DrainedCopy != "" {
		x.next = s.UndrainCommand()
		return []found{x}
	}
	for _, m := range f.Status.Members {
		name := f.nameOf(m.ID)
		if !slices.Contains(s.CurrentOn, name) {
			continue
		}
		x.next = showService(s)
		x.also = []api.Step{{Text: "Only if that copy is lost for good, give up all later changes:", Command: s.UseCommand()}}
		if slices.Contains(s.Outdated, name) { // the cluster still lists it, but the device knows better
			continue
		}
		if m.State == api.MemberAlive {
			x.detail += fmt.Sprintf(" Make %s ready to run %s, which loses nothing.", m.Name, s.Name)
		} else {
			x.detail += fmt.Sprintf(" Start %s, which loses nothing.", m.Name)
			x.next = reach(m.Address, m.Name)
		}
		break
	}
	return []found{x}
}

func onlyOn(s service.Status) string {
	if len(s.CurrentOn) != 1 {
		return ""
	}
	return fmt.Sprintf("The current data of %s is only on %s. ", s.Name, s.CurrentOn[0])
}

func dataBehind(_ *Facts, s service.Status) (all []found) {
	for _, b := range s.Standbys {
		if b.Ready && b.Data != nil && b.Data.BehindMS >= lagFor.Milliseconds() {
			all = append(all, found{
				device: b.DeviceName,
				text:   fmt.Sprintf("The data of %s reaches %s late.", s.Name, b.DeviceName),
				detail: "It is " + service.DescribeProgress(*b.Data) + ". A failover would lose these changes.",
				next:   showService(s),
			})
		}
	}
	return all
}
