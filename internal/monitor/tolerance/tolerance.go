// Package tolerance says which single device may fail without stopping the cluster. It knows only the
// votes, and who reaches whom. From those, each device computes what the failure of each member would leave. A voter
// refuses a candidate with an older log, so the package assumes the worst order of the logs.
//
// Its test compares it with the Raft simulator, for every network and every choice of voters among three to five devices.
package tolerance

import "slices"

// Path is a way on which two devices exchange packets in both directions. A greater one depends on less.
type Path uint8

// The paths.
const (
	None Path = iota
	Brokered
	Direct
)

// Cluster is a cluster at one moment. Devices are given by their IDs.
type Cluster struct {
	Voters  []string
	Running []string // with or without a vote
	Leader  string
	// BrokerHost is the device on which all Brokered paths depend, or "".
	BrokerHost string
	// Path returns the best path between two running voters, in either order.
	Path func(a, b string) Path
}

// Indispensable returns the running devices that may not fail, because the others might then commit nothing.
func Indispensable(c Cluster) []string {
	return slices.DeleteFunc(slices.Clone(c.Running), c.survives)
}

// survives reports whether the cluster is sure to go on after the failure of a device.
//
// A leader stays as long as it reaches a quorum. A candidate needs more, because voters with a newer log
// refuse it, and nobody knows in advance whose log will be newer. So assume the worst: a voter that reaches
// no quorum has the newest log. It cannot win, and it helps no other. If voters remain after all such have
// been left out, the one with the newest log among them wins.
func (c Cluster) survives(failed string) bool {
	voters := slices.DeleteFunc(slices.Clone(c.Voters), func(id string) bool {
		return id == failed || !slices.Contains(c.Running, id)
	})
	needed := Brokered
	if failed == c.BrokerHost {
		needed = Direct
	}
	lacksQuorum := func(id string) bool { return c.reached(id, voters, needed) <= len(c.Voters)/2 }
	if slices.Contains(voters, c.Leader) && !lacksQuorum(c.Leader) {
		return true
	}
	for {
		i := slices.IndexFunc(voters, lacksQuorum)
		if i < 0 {
			return len(voters) > 0
		}
		voters = slices.Delete(voters, i, i+1)
	}
}

// reached counts the voters that one of them reaches, itself included.
func (c Cluster) reached(from string, voters []string, needed Path) (n int) {
	for _, id := range voters {
		if id == from || c.Path(from, id) >= needed {
			n++
		}
	}
	return n
}
