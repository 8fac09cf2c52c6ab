package alarm

import (
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// alarmAfter is how long a finding must last before an alarm. When a majority comes back, there
// is no leader for some seconds, and the new leader has not heard all members yet.
const alarmAfter = 10 * time.Second

// choice decides which device raises the alarm for a finding. All devices that hear the leader
// have the same findings, so the leader raises it. A device without a leader raises its own alarms.
// Findings are compared by their text, because a member that is missing for longer gets another code.
type choice struct{ known map[string]*knownFinding }

// knownFinding is a finding that needs a person.
type knownFinding struct {
	api.Finding
	began  time.Time
	seen   time.Time // when it last applied
	lasted bool      // for alarmAfter, so there was an alarm
	alone  bool      // this device raised the alarm without a leader
}

// update returns the alarms that this device raises after a change of the status.
func (c *choice) update(s api.Status, at time.Time) (raise []alarm) {
	if c.known == nil {
		c.known = map[string]*knownFinding{}
	}
	led, leads := s.Cluster.Leader != "", s.Cluster.Leader == s.Node.ID
	present := map[string]bool{}
	for _, x := range s.Findings {
		if x.Level != api.LevelLook && x.Level != api.LevelDown {
			continue
		}
		present[x.Text] = true
		k := c.known[x.Text]
		if k == nil {
			k = &knownFinding{Finding: x, began: at}
			c.known[x.Text] = k
		}
		k.seen = at
		if !k.lasted && at.Sub(k.began) >= alarmAfter {
			k.lasted, k.alone = true, !led
			if leads || !led {
				raise = append(raise, alarm{x, false})
			}
		}
		k.alone = k.alone && !led
	}
	for _, text := range slices.Sorted(maps.Keys(c.known)) {
		k := c.known[text]
		if present[text] || k.lasted && !led && !k.alone {
			continue // without a leader, this device does not know whether the findings of the others are over
		}
		if k.mayReturn(s, at) {
			continue
		}
		delete(c.known, text)
		if k.lasted && (leads || k.alone) {
			raise = append(raise, alarm{k.Finding, true})
		}
	}
	return raise
}

// mayReturn reports whether it is too early to call the trouble of a service over. In a crash loop it
// starts on each new device, and runs there for a moment.
func (k *knownFinding) mayReturn(status api.Status, at time.Time) bool {
	s, exists := service.Find(status.Services, k.Service)
	if s.State == api.ServiceStarting {
		k.seen = at
	}
	return exists && at.Sub(k.seen) < alarmAfter
}
