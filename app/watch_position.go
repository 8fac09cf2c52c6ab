package app

import (
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/edgeraft/edgeraft/app/kv"
)

// position is the place in a log from which a watch goes on. Programs store its text, so that is a stored format:
//
//	7@CLUSTER     after index 7
//	7.3@CLUSTER   after the first three changes of keys at index 7
//	7:2@CLUSTER   after the first two commands at index 7, which follow all its changes of keys
//
// The counts include the events that a watch does not show, so a position means the same to every watch.
type position struct {
	// next is the first index that may have an event after the position.
	next uint64
	// keys or commands is the number of such events at the index next that lie before the position.
	keys, commands int
	// cluster is the ID of the cluster, with the view of the watch if it has one. It is "" if it is not known.
	cluster string
}

var positionText = regexp.MustCompile(`^([0-9]+)(?:\.([1-9][0-9]{0,8})|:([1-9][0-9]{0,8}))?@(.*)$`)

func parsePosition(text string) (p position, ok bool) {
	parts := positionText.FindStringSubmatch(text)
	if parts == nil {
		return p, false
	}
	index, err := strconv.ParseUint(parts[1], 10, 64)
	// An absent count is "", which gives 0.
	p.keys, _ = strconv.Atoi(parts[2])
	p.commands, _ = strconv.Atoi(parts[3])
	p.cluster = parts[4]
	p.next = index
	if p.keys+p.commands == 0 {
		p.next++
	}
	return p, err == nil && index != math.MaxUint64 && p.next != 0
}

func (p position) String() string {
	switch {
	case p.commands > 0:
		return strconv.FormatUint(p.next, 10) + ":" + strconv.Itoa(p.commands) + "@" + p.cluster
	case p.keys > 0:
		return strconv.FormatUint(p.next, 10) + "." + strconv.Itoa(p.keys) + "@" + p.cluster
	}
	return strconv.FormatUint(p.next-1, 10) + "@" + p.cluster
}

// positionWithin returns the position after the first n events of a change.
func positionWithin(c kv.Change, n int, cluster string) position {
	keys := countKeyEvents(c.Events[:n])
	return position{next: uint64(c.Index), keys: keys, commands: n - keys, cluster: cluster}
}

// passed returns how many events of a change lie before the position. The change may lack its events of keys.
func (p position) passed(c kv.Change) int {
	if uint64(c.Index) != p.next {
		return 0
	}
	keys := countKeyEvents(c.Events)
	if p.commands == 0 {
		return min(p.keys, keys)
	}
	return min(keys+p.commands, len(c.Events))
}

func countKeyEvents(events []kv.Event) int {
	if i := slices.IndexFunc(events, func(e kv.Event) bool { return e.Kind == kv.EventCommand }); i >= 0 {
		return i
	}
	return len(events)
}
