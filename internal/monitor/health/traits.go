package health

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/tolerance"
)

// Traits has facts about a device that the other devices receive in addition to its findings.
type Traits struct {
	Device string `json:"d,omitempty"` // the ID or its first characters; empty in the device's own notice
	// CardYears is the expected life of the card. It is rounded, so that it seldom changes; 0:
	// unknown.
	CardYears float64  `json:"y,omitempty"`
	Waits     []string `json:"w,omitempty"` // names of the locks for which programs on the device wait
	// Inherited has the locks of the device that no program has claimed since its agent started. Behind means that
	// the device cannot know them yet.
	Inherited []string `json:"u,omitempty"`
	Behind    bool     `json:"h,omitempty"`
	Level     int      `json:"l,omitempty"` // of the replicated format (lock.KnownLevel()); 0 stands for 1
	// Programs has the state of the device's programs, by the name of their lock.
	Programs map[string]api.ProgramReport `json:"p,omitempty"`
	App      *App                         `json:"a,omitempty"`
	Bridge   uint32                       `json:"b,omitempty"` // the sum of the settings of its bridge; 0: it has none
	// Reach has the paths from a voter to the other voters, by their TraitID.
	Reach    map[string]tolerance.Reach `json:"r,omitempty"`
	Broker   BrokerPlace                `json:"m,omitempty"`
	OneVoter bool                       `json:"o,omitempty"` // max_voters is 1
	IP       string                     `json:"i,omitempty"` // as in api.Member
}

// BrokerPlace tells where the MQTT broker of a device runs. A greater one depends more on the device.
type BrokerPlace int

// The places.
const (
	BrokerUnknown BrokerPlace = iota // the device has had no connection
	BrokerElsewhere
	BrokerHereWithSpare
	BrokerSpareInDoubt // it runs here, and no other one has answered lately
	BrokerOnlyHere
)

// TraitID shortens an ID for a notice.
func TraitID(id string) string { return id[:min(len(id), traitIDLen)] }

const (
	// traitIDLen is the number of ID characters that distinguish 64 members.
	traitIDLen = 6
	// mostCardYears is the largest reported life of a card.
	mostCardYears = 100
)

// RoundYears rounds the life of a card to years, and a life below two years to tenths.
func RoundYears(years float64) float64 {
	if years < 2 {
		return math.Ceil(years*10) / 10
	}
	return min(math.Round(years), mostCardYears)
}

// AddTraits adds the traits of the other devices to the members and locks of a status. It also sets
// AllTold.
func (f *Facts) AddTraits(all []Traits) {
	s := &f.Status
	f.Traits, f.AllTold = all, true
	waits := map[string][]string{}
	for i := range s.Members {
		m := &s.Members[i]
		at := slices.IndexFunc(all, func(t Traits) bool { return t.Is(m.ID) })
		if at < 0 {
			f.AllTold = f.AllTold && m.State != api.MemberAlive
			continue
		}
		m.CardYears = min(max(all[at].CardYears, 0), mostCardYears)
		if ip, err := netip.ParseAddr(all[at].IP); err == nil {
			m.IP = ip.WithZone("").String()
		}
		if m.State != api.MemberAlive {
			continue // the programs of this member may have ended
		}
		for _, name := range all[at].Waits {
			waits[name] = append(waits[name], m.ID)
		}
	}
	for name, ids := range waits {
		i, there := slices.BinarySearchFunc(s.Locks, name, func(l api.Lock, name string) int { return strings.Compare(l.Name, name) })
		if !there {
			s.Locks = slices.Insert(s.Locks, i, api.Lock{Name: name, State: api.LockFree})
		}
		for _, id := range ids {
			if id != s.Locks[i].Owner {
				s.Locks[i].Waiting = append(s.Locks[i].Waiting, f.nameOf(id))
			}
		}
		slices.Sort(s.Locks[i].Waiting)
	}
}

// WantedElsewhere returns the names of the locks for which programs of other living members wait. It is nil if
// this device may have an old view of the cluster.
func (f *Facts) WantedElsewhere() map[string]bool {
	if f.Status.Cluster.Leader == "" || f.Status.Node.Behind {
		return nil
	}
	wanted := map[string]bool{}
	for _, t := range f.Traits {
		isOther := func(m api.Member) bool { return t.Is(m.ID) && !m.Self && m.State == api.MemberAlive }
		if !slices.ContainsFunc(f.Status.Members, isOther) {
			continue
		}
		for _, name := range t.Waits {
			wanted[name] = true
		}
	}
	return wanted
}

// Is reports whether the traits belong to the device with this ID.
func (t Traits) Is(id string) bool { return t.Device != "" && strings.HasPrefix(id, t.Device) }
