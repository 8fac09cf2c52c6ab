package clustertest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Want describes a cluster that has a leader.
type Want struct {
	Voters  int
	Members int  // voters and learners; 0 for any number
	Healthy bool // no finding needs a person
}

func (w Want) check(s api.Status) error {
	voters := 0
	for _, m := range s.Members {
		if m.Role == "voter" {
			voters++
		}
	}
	switch {
	case s.Cluster.Leader == "":
		return errors.New("it knows no leader")
	case voters != w.Voters:
		return fmt.Errorf("it knows %d voters", voters)
	case w.Members != 0 && len(s.Members) != w.Members:
		return fmt.Errorf("it knows %d members, want %d", len(s.Members), w.Members)
	case w.Healthy && s.Answer.NeedsPerson():
		return errors.New("it needs a person")
	}
	return nil
}

// AwaitMembers waits until each device has seen the wanted cluster. The time counts for each device.
func AwaitMembers[D Device](t testing.TB, within time.Duration, devices []D, want Want) {
	t.Helper()
	for _, d := range devices {
		lab.Eventually(t, fmt.Sprintf("%s sees %d voters", d, want.Voters), within, func() error {
			s, err := d.AskStatus()
			if err != nil {
				return err
			}
			if err := want.check(s); err != nil {
				return fmt.Errorf("%w; its status is %+v", err, s)
			}
			return nil
		})
	}
}

// AwaitLeader waits until all devices follow one of them, and returns that device.
func AwaitLeader[D Device](t testing.TB, within time.Duration, devices []D) D {
	t.Helper()
	var leader int
	lab.Eventually(t, "all devices follow one leader", within, func() (err error) {
		if leader, err = findLeader(devices); err != nil {
			return err
		}
		// The devices answer one after the other, so an election may have begun behind the first round.
		again, err := findLeader(devices)
		if err == nil && again != leader {
			return fmt.Errorf("%s has taken over from %s", devices[again], devices[leader])
		}
		return err
	})
	return devices[leader]
}

// findLeader asks each device once, and returns the index of the one that all follow.
func findLeader[D Device](devices []D) (int, error) {
	leader := -1
	followed := map[string]bool{}
	var seen []string
	for i, d := range devices {
		s, err := d.AskStatus()
		if err != nil {
			return -1, fmt.Errorf("ask %s for its status: %w", d, err)
		}
		followed[s.Cluster.Leader] = true
		seen = append(seen, fmt.Sprintf("%s (%s, %s, term %d) follows %q", d, s.Node.ID, s.Node.Role, s.Node.Term, s.Cluster.Leader))
		if s.Node.Role == "leader" && s.Cluster.Leader == s.Node.ID {
			leader = i
		}
	}
	if leader < 0 || len(followed) != 1 {
		return -1, errors.New(strings.Join(seen, ", "))
	}
	return leader, nil
}
