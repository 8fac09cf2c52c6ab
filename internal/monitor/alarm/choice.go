package alarm

import (
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	// alarmAfter is how long a finding must last before an alarm, and how long it must be gone before it is over. When a
	// majority comes back, there is no leader for some seconds, and the new leader has not heard all members yet.
	alarmAfter = 10 * time.Second
	// reportsAfter is the time that a device gets after its start to find its troubles again.
	reportsAfter = 2 * time.Minute
	// catchUpFor is the time that a service gets to have a standby again, once the reason for the lack has ended.
	catchUpFor = 10 * time.Minute
)

// choice decides which device raises the alarm for a finding. All devices that hear the leader
// have the same findings, so the leader raises it. A device without a leader raises its own alarms.
type choice struct{ known []*knownFinding }

// announced is a finding for which there was an alarm.
type announced struct {
	api.Finding
	Alone bool `json:"alone,omitempty"` // this device raised it without a leader
	// Covers has the findings that the alarm has last stood for, without their texts.
	Covers []api.Finding `json:"covers,omitempty"`
}

// knownFinding is a finding that needs a person.
type knownFinding struct {
	announced
	began  time.Time
	due    time.Time // of its alarm
	overAt time.Time // unless it applies again
	lasted bool      // until it was due, so there was an alarm
}

// resume takes the findings for which there was an alarm before the agent started.
func (c *choice) resume(all []announced, at time.Time) {
	c.known = nil
	for _, x := range all {
		if len(x.Covers) == 0 { // as in the file of release 0.5
			x.Covers = []api.Finding{x.Finding}
		}
		c.known = append(c.known, &knownFinding{announced: x, lasted: true, overAt: at.Add(reportsAfter)})
	}
}

// announced returns the argument of a later resume.
func (c *choice) announced() (all []announced) {
	for _, k := range c.known {
		if k.lasted {
			all = append(all, k.announced)
		}
	}
	return all
}

// update returns the alarms that this device raises after a change of the status.
func (c *choice) update(s api.Status, at time.Time) (raise []alarm) {
	led := s.Cluster.Leader != ""
	leads := s.Cluster.Leader == s.Node.ID
	present := c.assign(s.Findings, at)
	for _, k := range c.known {
		if !present[k] {
			continue
		}
		k.overAt = at.Add(alarmAfter)
		if !k.lasted {
			c.postpone(k, s, at)
		}
		if !k.lasted && !at.Before(k.due) {
			k.lasted = true
			k.Alone = !led
			if leads || !led {
				raise = append(raise, alarm{k.Finding, false})
			}
		}
		k.Alone = k.Alone && !led
	}
	var kept []*knownFinding
	for _, k := range c.known {
		endsHere := leads || k.Alone
		if present[k] || k.mayReturn(s, at) {
			kept = append(kept, k)
		} else if k.lasted && endsHere {
			raise = append(raise, alarm{k.Finding, true})
		}
	}
	c.known = kept
	return raise
}

func raisesAlarm(x api.Finding) bool { return x.Level == api.LevelLook || x.Level == api.LevelDown }

// postpone sets the time of the alarm. A cause gets none while the alarm for an outage tells of it, and the lack of a
// standby gets none while its reason has one.
func (c *choice) postpone(k *knownFinding, s api.Status, at time.Time) {
	k.due = later(k.due, k.began.Add(alarmAfter))
	tellsOfIt := func(other *knownFinding) bool {
		return harmOf(other.Finding).stopsService() && other.SameCause(k.Finding)
	}
	if !harmOf(k.Finding).stopsService() && slices.ContainsFunc(c.known, tellsOfIt) {
		k.due = later(k.due, at.Add(alarmAfter))
	}
	if harmOf(k.Finding) != noStandby {
		return
	}
	explained := true
	copying := false
	for _, one := range k.services(s) {
		unexplained := func(b api.Standby) bool { return !hasOwnAlarm(s, one, b) }
		if len(one.Standbys) == 0 || slices.ContainsFunc(one.Standbys, unexplained) {
			explained = false
		}
		copying = copying || slices.ContainsFunc(one.Standbys, service.Copying)
	}
	if explained {
		k.due = at.Add(catchUpFor)
	} else if copying {
		k.due = later(k.due, k.began.Add(catchUpFor))
	}
}

// hasOwnAlarm reports whether another finding tells why a standby is not ready.
func hasOwnAlarm(status api.Status, s api.Service, b api.Standby) bool {
	tells := func(x api.Finding) bool {
		switch {
		case !raisesAlarm(x) || harmOf(x) == noStandby:
			return false
		case x.SameCause(api.Finding{Cause: b.Cause, Subject: b.DeviceName}):
			return true
		}
		shares := x.Cause == b.Cause && b.Cause != api.CauseOther // Device is only the first one
		onDevice := x.Device == b.DeviceName || shares
		return onDevice && slices.Contains(x.Hits(), s.Name)
	}
	return isAway(status, b.DeviceName) || slices.ContainsFunc(status.Findings, tells)
}

// services returns the services that the finding has last hit.
func (k *knownFinding) services(status api.Status) (all []api.Service) {
	for _, s := range status.Services {
		if slices.ContainsFunc(k.Covers, func(x api.Finding) bool { return slices.Contains(x.Hits(), s.Name) }) {
			all = append(all, s)
		}
	}
	return all
}

// unsettled reports whether it cannot be told yet that the finding is over for a service. In a crash loop, a
// service starts on each new device, and runs there for a moment.
func (k *knownFinding) unsettled(status api.Status, s api.Service) bool {
	waits := func(x api.Finding) bool {
		inTransit := x.Level == api.LevelWait && x.Code != "data_behind"
		return inTransit && slices.Contains(x.Hits(), s.Name)
	}
	switch {
	case !k.lasted:
		return s.State == api.ServiceStarting && k.Code != api.WarningDataStuck
	case s.State == api.ServiceFailing && k.Code == api.WarningDataStuck: // the finding of the failure may stand for it
		return true
	}
	return s.State == api.ServiceStarting || slices.ContainsFunc(status.Findings, waits)
}

// hiddenBy has, by the code of a finding, those during which nobody knows whether it still applies.
var hiddenBy = map[string][]string{
	"single_point":        {"awaiting_redundancy", "member_silent", "member_missing", "mqtt_connecting", "mqtt_disconnected"},
	"certificate_expires": {"mqtt_connecting", "mqtt_disconnected"},
}

func (k *knownFinding) isHidden(status api.Status) bool {
	return slices.ContainsFunc(status.Findings, func(x api.Finding) bool { return slices.Contains(hiddenBy[k.Code], x.Code) })
}

// mayReturn reports whether it is too early to call a finding over that does not apply now.
func (k *knownFinding) mayReturn(status api.Status, at time.Time) bool {
	services := k.services(status)
	exists := len(services) > 0
	unsettled := slices.ContainsFunc(services, func(s api.Service) bool { return k.unsettled(status, s) })
	allRun := exists && !slices.ContainsFunc(services, func(s api.Service) bool { return s.State != api.ServiceRunning })
	away := slices.ContainsFunc(k.Covers, func(x api.Finding) bool { return isAway(status, x.Device) })
	switch {
	case k.lasted && k.isHidden(status):
		k.overAt = at.Add(reportsAfter)
	case k.Alone || (!k.lasted && !exists):
		return false
	case harmOf(k.Finding) == outage && allRun && status.Cluster.Leader != "": // no late report can change that
		k.overAt = earlier(k.overAt, at.Add(alarmAfter))
	case away && k.lasted && !strings.HasPrefix(k.Code, "member_"): // the findings of that device are unknown
		k.overAt = at.Add(reportsAfter)
	case away || unsettled || (k.lasted && status.Cluster.Leader == ""):
		k.overAt = later(k.overAt, at.Add(alarmAfter))
	}
	return at.Before(k.overAt)
}

func isAway(s api.Status, device string) bool {
	return slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.State != api.MemberAlive && health.Label(s.Members, m.ID) == device })
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
