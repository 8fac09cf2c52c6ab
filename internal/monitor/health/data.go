package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// lagFor is the lag from which a standby is a finding, although it may still take over.
const lagFor = 30 * time.Second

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
		x.nextForAll = x.next
		return x.dueTo(f.onKeepers(s), "wait for their current data")
	}
	onlyReserved := func(b api.Standby) bool {
		return b.Cause == api.CauseReserved && slices.Contains(s.CurrentOn, b.DeviceName)
	}
	if slices.ContainsFunc(s.Standbys, onlyReserved) {
		x.detail += " If you have moved a folder away, put it back, which loses nothing."
		x.next = "sudo edgeraft service start " + s.Name + "   (otherwise, on the copy of a standby)"
		return x.dueTo(f.onKeepers(s), "wait for their current data")
	}
	for _, m := range f.Status.Members {
		name := f.nameOf(m.ID)
		if !slices.Contains(s.CurrentOn, name) {
			continue
		}
		x = x.showing(s)
		if slices.Contains(s.Outdated, name) { // the cluster still lists it, but the device knows better
			x.also = []api.Step{{Text: "To start with a copy as it is now, and give up any later changes:", Command: s.UseCommand()}}
			continue
		}
		x.also = []api.Step{{Text: "Only if that copy is lost for good, give up all later changes:", Command: s.UseCommand()}}
		if m.State == api.MemberAlive {
			x.detail += fmt.Sprintf(" Make %s ready to run %s, which loses nothing.", m.Name, s.Name)
		} else {
			x.detail += fmt.Sprintf(" Start %s, which loses nothing.", m.Name)
			x.next = reach(m.Address, m.Name)
			x.nextForAll = x.next
		}
		break
	}
	return x.dueTo(f.onKeepers(s), "wait for their current data")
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
