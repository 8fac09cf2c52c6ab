package alarm

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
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
type choice struct{ known map[cause]*knownFinding }

// cause is the same for a finding as long as its reason lasts. It has no code, because a member that is missing for
// longer gets another one.
type cause string

// quantity matches a number that stands by itself, with its unit. The digits in a name do not match.
var quantity = lazy.Regexp(`(^|[ (])\d[\d.:-]*( ?(%|([KMGT]i)?B\b|bytes?\b|(ms|s|min|m|h|d|days?)\b))?`)

func causeOf(x api.Finding) cause {
	if isOutage(x) && x.Device == "" { // it changes its code with the reasons of the standbys
		return cause("no holder\n" + x.Service)
	}
	text := quantity().ReplaceAllString(strings.ReplaceAll(x.Text, "nearly full", "full"), " #")
	if _, reason, ok := strings.Cut(text, ": "); ok && x.Code == "data_stuck" { // the devices meet it one after the other
		return cause(reason + "\n" + x.Service)
	}
	if strings.Contains(x.Text, x.Device) { // a crash loop stays the same on each device
		text += "\n" + x.Device
	}
	return cause(text + "\n" + x.Service)
}

// isOutage reports whether a finding says that its service does not run.
func isOutage(x api.Finding) bool { return x.Code == "service_down" || x.Code == "data_outdated" }

// announced is a finding for which there was an alarm.
type announced struct {
	api.Finding
	Alone bool `json:"alone,omitempty"` // this device raised it without a leader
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
	c.known = map[cause]*knownFinding{}
	for _, x := range all {
		c.known[causeOf(x.Finding)] = &knownFinding{announced: x, lasted: true, overAt: at.Add(reportsAfter)}
	}
}

// announced returns the argument of a later resume.
func (c *choice) announced() (all []announced) {
	for _, key := range slices.Sorted(maps.Keys(c.known)) {
		if k := c.known[key]; k.lasted {
			all = append(all, k.announced)
		}
	}
	return all
}

// update returns the alarms that this device raises after a change of the status.
func (c *choice) update(s api.Status, at time.Time) (raise []alarm) {
	if c.known == nil {
		c.known = map[cause]*knownFinding{}
	}
	led := s.Cluster.Leader != ""
	leads := s.Cluster.Leader == s.Node.ID
	present := map[cause]bool{}
	for _, x := range s.Findings {
		if !raisesAlarm(x) {
			continue
		}
		key := causeOf(x)
		present[key] = true
		k := c.known[key]
		if k == nil {
			k = &knownFinding{began: at}
			c.known[key] = k
		}
		k.overAt = at.Add(alarmAfter)
		if !k.lasted {
			k.Finding = x
			k.postpone(s, at)
		}
		if !k.lasted && !at.Before(k.due) {
			k.lasted = true
			k.Alone = !led
			if leads || !led {
				raise = append(raise, alarm{x, false})
			}
		}
		k.Alone = k.Alone && !led
	}
	for _, key := range slices.Sorted(maps.Keys(c.known)) {
		k := c.known[key]
		if present[key] || k.mayReturn(s, at) {
			continue
		}
		delete(c.known, key)
		if k.lasted && (leads || k.Alone) {
			raise = append(raise, alarm{k.Finding, true})
		}
	}
	return raise
}

func raisesAlarm(x api.Finding) bool { return x.Level == api.LevelLook || x.Level == api.LevelDown }

// postpone sets the time of the alarm. The lack of a standby gets none while its reason has one.
func (k *knownFinding) postpone(s api.Status, at time.Time) {
	k.due = later(k.due, k.began.Add(alarmAfter))
	found, _ := service.Find(s.Services, k.Service)
	if k.Code != "no_standby" || len(found.Standbys) == 0 {
		return
	}
	unexplained := func(b api.Standby) bool {
		warned := func(x api.Finding) bool {
			shares := x.Code == "data_stuck" && b.Reason != "" && strings.Contains(x.Text, b.Reason) // Device is only the first one
			return raisesAlarm(x) && x.Service == k.Service && (x.Device == b.DeviceName || shares)
		}
		return !isAway(s, b.DeviceName) && !slices.ContainsFunc(s.Findings, warned)
	}
	if !slices.ContainsFunc(found.Standbys, unexplained) {
		k.due = at.Add(catchUpFor)
	} else if slices.ContainsFunc(found.Standbys, service.Copying) {
		k.due = later(k.due, k.began.Add(catchUpFor))
	}
}

// mayReturn reports whether it is too early to call a finding over that does not apply now.
func (k *knownFinding) mayReturn(status api.Status, at time.Time) bool {
	// In a crash loop, a service starts on each new device, and runs there for a moment.
	s, exists := service.Find(status.Services, k.Service)
	waits := func(x api.Finding) bool {
		return x.Level == api.LevelWait && x.Service == k.Service && x.Code != "data_behind"
	}
	unsettled := exists && (s.State == api.ServiceStarting || (k.lasted && slices.ContainsFunc(status.Findings, waits)))
	if k.Code == "data_stuck" { // the finding of a service that does not run may stand for it
		unsettled = k.lasted && (unsettled || s.State == api.ServiceFailing)
	}
	away := isAway(status, k.Device)
	switch {
	case k.Alone || (!k.lasted && !exists):
		return false
	case isOutage(k.Finding) && s.State == api.ServiceRunning && status.Cluster.Leader != "": // no late report can change that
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
