package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// maxShown limits the prefixes that the page shows.
const maxShown = 32

// Settings is the result of all `edgeraft web` commands in one cluster.
//
// The commands must work without a quorum, and the restore of a backup must not undo them. So the order of the log
// cannot decide between two Settings. Merge decides, with the same result on every device and in any order.
type Settings struct {
	Cluster string   `json:"cluster"` // its ID; "" on a device that has no cluster yet
	Open    bool     `json:"open"`
	Port    int      `json:"port"`            // stays while the page is closed; 0: DefaultPort
	Shown   []string `json:"shown,omitempty"` // prefixes of keys, sorted; only a closing removes them

	// Closings counts how often the page was closed, by the ID of the device on which that was typed. It is a
	// version vector, so it shows whether a command knew of a closing.
	Closings map[string]uint64 `json:"closings,omitempty"`
	// Changes counts the other commands since the last closing.
	Changes uint64 `json:"changes,omitempty"`
	// Origin is the ID of the cluster that first opened the page, or "" if release 0.7 or an earlier one did.
	// Without it, a new cluster with the same invitation would accept the first link of a lost one.
	Origin string `json:"origin,omitempty"`
}

// DecodeSettings returns the Settings that a text has for a cluster. A damaged text has none, and neither has one of
// another cluster, which a backup or a device may bring along.
func DecodeSettings(text []byte, cluster string) Settings {
	var port uint16
	if json.Unmarshal(text, &port) == nil && port != 0 { // Releases up to 0.7 have stored only the port.
		return Settings{Cluster: cluster, Open: true, Port: int(port)}
	}
	var s Settings
	if json.Unmarshal(text, &s) != nil || !continues(cluster, s.Cluster) {
		s = Settings{}
	}
	s.Cluster = cluster
	return s
}

// continues reports whether a cluster is the earlier one, or was recovered from it.
func continues(cluster, earlier string) bool {
	id, _ := raft.ParseClusterID(cluster) // A zero ID succeeds no other.
	earlierID, _ := raft.ParseClusterID(earlier)
	return cluster == earlier || id.Succeeds(earlierID)
}

// Encode returns equal bytes for equal Settings. Releases up to 0.7 read them as a closed page, which is right,
// because their page would show every value.
func (s Settings) Encode() []byte {
	text, _ := json.Marshal(s) // Texts and numbers cannot fail.
	return text
}

// IsInitial reports whether no command of this release has changed the Settings, so that there is nothing to store.
func (s Settings) IsInitial() bool { return s.Changes == 0 && len(s.Closings) == 0 }

// ListensAt returns the TCP port of the page, or 0 while it is closed.
func (s Settings) ListensAt() int {
	if !s.Open {
		return 0
	}
	return s.Port
}

// Epoch names the links that are valid. Each closing leads to an epoch that no link has had before.
func (s Settings) Epoch() string {
	epoch := s.Origin
	for _, device := range slices.Sorted(maps.Keys(s.Closings)) {
		epoch += fmt.Sprintf(" %s=%d", device, s.Closings[device])
	}
	return epoch
}

// After returns the Settings after a command that was typed on the device with this ID.
func (s Settings) After(change api.PageChange, device string) (Settings, error) {
	if change.Close {
		return s.closed(map[string]uint64{device: s.Closings[device] + 1}), nil
	}
	next := s
	next.Open = true
	next.Port = cmp.Or(change.Port, s.Port, DefaultPort)
	if change.Show != "" {
		next.Shown = sortedSet(s.Shown, []string{change.Show})
	}
	if len(next.Shown) > maxShown {
		return s, fmt.Errorf("the page shows at most %d prefixes; to start anew, type: sudo edgeraft web --off", maxShown)
	}
	if s.Open && next.Port == s.Port && slices.Equal(next.Shown, s.Shown) {
		return s, nil
	}
	if s.IsInitial() && !s.Open {
		next.Origin = s.Cluster
	}
	next.Changes++
	return next, nil
}

// closed returns the Settings right after these further closings.
func (s Settings) closed(closings map[string]uint64) Settings {
	all := maps.Clone(closings)
	for device, n := range s.Closings {
		all[device] = max(all[device], n)
	}
	return Settings{Cluster: s.Cluster, Port: s.Port, Closings: all, Origin: s.Origin}
}

// Merge returns the Settings after the commands of both. A closing beats every command that did not know of it.
func (s Settings) Merge(other Settings) Settings {
	knowsOther := s.knowsClosingsOf(other)
	isKnown := other.knowsClosingsOf(s)
	later := slices.MaxFunc([]Settings{s, other}, byChanges)
	switch {
	case knowsOther && isKnown:
		later.Shown = sortedSet(s.Shown, other.Shown)
		later.Shown = later.Shown[:min(len(later.Shown), maxShown)]
		return later
	case knowsOther:
		return s
	case isKnown:
		return other
	}
	return later.closed(s.Closings).closed(other.Closings)
}

func (s Settings) knowsClosingsOf(other Settings) bool {
	for device, n := range other.Closings {
		if s.Closings[device] < n {
			return false
		}
	}
	return true
}

// byChanges orders Settings with the same closings. The port and the origin only break a tie.
func byChanges(a, b Settings) int {
	return cmp.Or(cmp.Compare(a.Changes, b.Changes), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Origin, b.Origin))
}

func sortedSet(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
