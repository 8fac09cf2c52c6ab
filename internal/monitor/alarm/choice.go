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
	// reportsAfter is the time that a device gets after its start to find its troubles again. Several take it health.MissingAfter.
	reportsAfter = health.MissingAfter + alarmAfter
	// catchUpFor is the time that a standby gets to copy the data, once the reason for the lack of one has ended.
	catchUpFor = 10 * time.Minute
)

// choice decides when the alarm for a finding begins, and when it is over. A follower makes no such decision, but keeps
// the times, so that it can go on as the leader.
type choice struct{ known []*knownFinding }

// announced is a finding for which there was an alarm.
type announced struct {
	api.Finding
	origin
	// Covers has the findings that the alarm has last stood for, without their texts, and with the IDs of their devices.
	Covers []api.Finding `json:"covers,omitempty"`
}

// origin tells who has raised an alarm.
type origin struct {
	Alone bool `json:"alone,omitempty"` // this device raised it without a leader
	// Sender is then its ID. It is absent in the files of earlier releases.
	Sender string `json:"sender,omitempty"`
}

// knownFinding is a finding that needs a person.
type knownFinding struct {
	announced
	began  time.Time
	due    time.Time // of its alarm
	overAt time.Time // unless it applies again
	lasted bool      // until it was due, so there was an alarm
}

// room is what a ledger still takes. A device has none in a ledger that it may not change.
type room struct{ messages, alarms int }

// resume replaces the open alarms by those of the ledgers.
func (c *choice) resume(all []announced, at time.Time) {
	var open []*knownFinding
	for _, x := range all {
		k := &knownFinding{announced: x, lasted: true, overAt: at.Add(reportsAfter)}
		if i := slices.IndexFunc(c.known, func(before *knownFinding) bool { return before.Same(x.Finding) }); i >= 0 {
			k.overAt = c.known[i].overAt
		}
		open = append(open, k)
	}
	c.known = append(open, slices.DeleteFunc(c.known, func(k *knownFinding) bool { return k.lasted })...)
}

// open returns the open alarms of this device alone, or those of the cluster.
func (c *choice) open(alone bool) (all []announced) {
	for _, k := range c.known {
		if k.lasted && k.Alone == alone {
			all = append(all, k.announced)
		}
	}
	return all
}

// update returns the messages for a new status. The ends come first, so that a new problem has the last word.
func (c *choice) update(s api.Status, at time.Time, shared, own room) (messages []message) {
	roomOf := map[bool]*room{false: &shared, true: &own} // by announced.Alone
	present := c.assign(s, at)
	var kept []*knownFinding
	for _, k := range c.known {
		free := roomOf[k.Alone]
		switch {
		case present[k] || k.mayReturn(s, at) || (k.lasted && free.messages <= 0):
			kept = append(kept, k)
		case k.lasted:
			free.messages--
			messages = append(messages, k.over())
		}
	}
	c.known = kept
	alone := s.Cluster.Leader == ""
	free := roomOf[alone]
	for _, k := range c.known {
		if !present[k] {
			continue
		}
		k.overAt = at.Add(alarmAfter)
		if k.lasted {
			continue
		}
		c.postpone(k, s, at)
		isDue := !at.Before(k.due) && (!alone || needsNoLeader(k.Finding))
		if !isDue || min(free.messages, free.alarms) <= 0 {
			continue
		}
		free.messages--
		free.alarms--
		k.lasted = true
		if alone {
			k.origin = origin{Alone: true, Sender: s.Node.ID}
		}
		messages = append(messages, message{Finding: k.Finding, origin: k.origin})
	}
	return messages
}

// over returns the message for the end of an alarm, which has no advice.
func (a announced) over() message {
	m := message{Finding: a.Finding, Over: true, origin: a.origin}
	m.Detail = ""
	m.Next = ""
	m.Also = nil
	return m
}

func raisesAlarm(x api.Finding) bool {
	return (x.Level == api.LevelLook || x.Level == api.LevelDown) && x.Cause != api.CauseAlarmWaits
}

func lacksLeader(x api.Finding) bool { return x.Code == "no_quorum" || x.Code == "no_leader" }

// needsNoLeader is false for a finding about the state of the cluster, of which a device without a leader has an old copy.
func needsNoLeader(x api.Finding) bool { return lacksLeader(x) || health.IsOfDevice(x) }

// postpone sets the time of the alarm. A cause gets none while the alarm for an outage tells of it, and the lack of a
// standby gets none while its reason has one. A program that cannot start gets none about itself.
func (c *choice) postpone(k *knownFinding, s api.Status, at time.Time) {
	k.due = later(k.due, k.began.Add(alarmAfter))
	tellsOfIt := func(other *knownFinding) bool {
		return harmOf(other.Finding).stopsService() && other.SameCause(k.Finding)
	}
	isTold := !harmOf(k.Finding).stopsService() && slices.ContainsFunc(c.known, tellsOfIt)
	isAboutItself := k.Code == "alarm_failed" && k.Subject == s.Node.ID
	if isTold || isAboutItself {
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
		k.began = at
		k.due = at.Add(reportsAfter)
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
		case x.SameCause(api.Finding{Cause: b.Cause, Subject: b.Device}):
			return true
		}
		shares := x.Cause == b.Cause && b.Cause != api.CauseOther // Device is only the first one
		onDevice := x.Device == b.DeviceName || shares
		return onDevice && slices.Contains(x.Hits(), s.Name)
	}
	return isAway(status, b.Device) || slices.ContainsFunc(status.Findings, tells)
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
	stops := func(x api.Finding) bool { return harmOf(x).stopsService() && slices.Contains(x.Hits(), s.Name) }
	switch {
	case !k.lasted:
		return s.State == api.ServiceStarting && k.Code != api.WarningDataStuck
	case k.isHiddenByAStop() && slices.ContainsFunc(status.Findings, stops):
		return true
	case harmOf(k.Finding) == noStandby && !service.HasStandby(s): // the finding also ends when the service stops, or is pinned
		return true
	}
	return s.State == api.ServiceStarting || slices.ContainsFunc(status.Findings, waits)
}

// isHiddenByAStop reports whether the finding about a service that fails or is down takes the place of this one.
func (k *knownFinding) isHiddenByAStop() bool {
	return harmOf(k.Finding).stopsService() || slices.Contains([]string{api.WarningDataStuck, "no_equal_standby", "service_address"}, k.Code)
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
	away := slices.ContainsFunc(k.Covers, func(x api.Finding) bool {
		return isAway(status, x.Device) || (!exists && hasLeftWithItsHolder(status, x))
	})
	switch {
	case k.lasted && k.isHidden(status):
		k.overAt = at.Add(reportsAfter)
	case !k.lasted && !exists:
		return false
	case lacksLeader(k.Finding):
		return status.Cluster.Leader == ""
	case harmOf(k.Finding) == outage && allRun && status.Cluster.Leader != "": // no late report can change that
		k.overAt = earlier(k.overAt, at.Add(alarmAfter))
	case away && k.lasted && !strings.HasPrefix(k.Code, "member_"): // the findings of that device are unknown
		k.overAt = at.Add(reportsAfter)
	case away || unsettled || (k.lasted && status.Cluster.Leader == ""):
		k.overAt = later(k.overAt, at.Add(alarmAfter))
	}
	return at.Before(k.overAt)
}

// hasLeftWithItsHolder reports whether the only device that ran a program is absent. The status forgets a free plain lock.
func hasLeftWithItsHolder(s api.Status, x api.Finding) bool {
	return x.Cause == api.CauseNoOtherDevice && isAway(s, x.Subject)
}

// isAway takes the ID of a device, or its label, as the file of release 0.6 has it.
func isAway(s api.Status, device string) bool {
	id := health.IDOf(s.Members, device)
	return slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.State != api.MemberAlive && m.ID == id })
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
