package history

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

const second = raft.Time(1000)

// status returns the status of a cluster with the devices attic and cellar. The owner, if not "",
// has held the lock zigbee for since milliseconds. Attic has been away for away milliseconds.
func status(owner string, since, away raft.Time) api.Status {
	s := api.Status{Cluster: api.Cluster{ID: "c", Leader: "x"}}
	for _, name := range []string{"attic", "cellar"} {
		m := api.Member{ID: name, Name: name, State: api.MemberAlive}
		if away > 0 && name == "attic" {
			m.State, m.Since = api.MemberSilent, time.Now().Add(-time.Duration(away)*time.Millisecond).UTC().Format(time.RFC3339)
		}
		s.Members = append(s.Members, m)
	}
	if owner != "" {
		s.Locks = []api.Lock{{Name: "zigbee", State: api.LockHeld, Owner: owner, OwnerName: owner, SinceMS: int64(since)}}
	}
	return s
}

// text returns the history of the lock and of attic. Locks are in seconds, absences in tens of
// seconds.
func (p Past) text() string {
	var out []string
	for _, s := range p.Locks["zigbee"] {
		out = append(out, fmt.Sprintf("%s %d-%d", s.Device, s.From/second, s.Until/second))
	}
	for _, s := range p.Away["attic"] {
		out = append(out, fmt.Sprintf("away %d-%d", s.From/second/10, s.Until/second/10))
	}
	for _, e := range p.Events {
		text, _, _ := strings.Cut(e.Text, " after") // the duration may differ by a second
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

// observe gives c the statuses between two times, in seconds. The lock moves from attic to cellar
// at 100 s, and attic is away from 94 s to 200 s.
func observe(c *Chronicle, from, until raft.Time) {
	for at := from; at < until; at += 10 {
		switch now := at * second; {
		case at < 100:
			c.See(status("attic", now-50*second, 0), now)
		case at < 200:
			c.See(status("cellar", now-100*second, now-94*second), now)
		case at == 200:
			c.See(status("", 0, 0), now)
		default:
			c.See(status("cellar", now-210*second, 0), now)
		}
	}
}

const whole = "attic 50-100, cellar 100-0, away 9-20, zigbee moved from attic to cellar., attic is back"

func TestChronicle(t *testing.T) {
	var c Chronicle
	observe(&c, 60, 300)
	if got := c.Past(300 * second).text(); got != whole {
		t.Errorf("%s", got)
	}
	c.See(api.Status{}, 9999*second) // no leader
	if got := c.Past(300 * second).text(); got != whole {
		t.Errorf("without a leader: %s", got)
	}
	c.See(status("cellar", 900_000*second, 0), 1_000_000*second)
	if got := c.Past(1_000_000 * second); len(got.Locks["zigbee"]) != 1 || len(got.Away["attic"]) != 0 {
		t.Errorf("after more than a week: %+v", got)
	}
}

// The move of a lock is reported once, with its reason.
func TestLockMoves(t *testing.T) {
	var c Chronicle
	held := func(owner, lostBy, successor string) []api.Lock {
		return []api.Lock{{Name: "zigbee", State: api.LockHeld, Owner: owner, OwnerName: owner, LostBy: lostBy, Successor: successor, TTLMS: 10_000}}
	}
	free := []api.Lock{{Name: "zigbee", State: api.LockFree}}
	for i, step := range []struct {
		locks []api.Lock
		want  string
	}{
		{nil, ""},
		{held("attic", "", ""), "zigbee was assigned to attic."},
		{held("attic", "", ""), ""},
		{nil, ""}, // its program ended
		{held("attic", "", ""), ""},
		{free, ""},
		{held("cellar", "attic", ""), "zigbee moved from attic to cellar: attic was silent for 10 s."},
		{held("cellar", "attic", "shed"), ""},
		{held("shed", "attic", ""), "zigbee moved from cellar to shed in a planned move."},
		{held("attic", "attic", ""), "zigbee moved from shed to attic."},
	} {
		s, got := status("", 0, 0), ""
		s.Locks = step.locks
		for _, m := range c.See(s, raft.Time(i+1)*second) {
			got += m.Text
		}
		if got != step.want {
			t.Errorf("step %d: %q, want %q", i, got, step.want)
		}
	}
}

// Devices with one name, a removed owner, and more locks than the history keeps: each move is reported,
// and nothing else.
func TestMovesOfManyLocks(t *testing.T) {
	var c Chronicle
	see := func(owner, name string) (moves []Move) {
		s := status("", 0, 0)
		for i := range maxLocks + 1 {
			s.Locks = append(s.Locks, api.Lock{Name: fmt.Sprint("lock", i), State: api.LockHeld, Owner: owner, OwnerName: name})
		}
		return c.See(s, second)
	}
	for i, step := range []struct {
		owner, name string
		want        int
	}{{"a", "raspberrypi", 0}, {"a", "raspberrypi", 0}, {"b", "raspberrypi", maxLocks + 1}, {"b", "", 0}, {"b", "", 0}} {
		if moves := see(step.owner, step.name); len(moves) != step.want {
			t.Errorf("step %d: %d moves, want %d, such as %+v", i, len(moves), step.want, moves[:min(len(moves), 1)])
		}
	}
}

// A problem can begin between the start of the agent and its first status with a leader.
func TestFindingOfTheFirstStatusIsAnEvent(t *testing.T) {
	var c Chronicle
	s := status("", 0, 0)
	s.Findings = []api.Finding{{Level: api.LevelFine, Code: api.CodeWatchOutrun, Text: "A watch has missed commands."}}
	c.See(s, second)
	c.See(s, 2*second)
	if got, want := c.Past(300*second).text(), s.Findings[0].Text; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// Members that join or leave, leaders and problems are events. The members and the leader of the first status are no news.
func TestNews(t *testing.T) {
	var c Chronicle
	s := status("", 0, 0)
	s.Cluster.LeaderName = "attic"
	c.See(s, second)
	s.Members = []api.Member{s.Members[0], {ID: "shed", State: api.MemberAlive}}
	s.Cluster.Leader, s.Cluster.LeaderName = "y", "cellar"
	s.Findings = []api.Finding{{Level: api.LevelLook, Text: "The disk of attic is full."}, {Level: api.LevelWait, Text: "No word from attic."}}
	c.See(s, 2*second)
	c.See(s, 3*second)
	if got, want := c.Past(300*second).text(), "shed joined., cellar was removed., cellar leads, in place of attic., The disk of attic is full."; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A device that was off copies the history of another device.
func TestAdopt(t *testing.T) {
	var other, late Chronicle
	observe(&other, 60, 300)
	observe(&late, 270, 300)
	late.Adopt(other.Past(300*second), 300*second)
	observe(&late, 300, 320)
	if got := late.Past(300 * second).text(); got != whole {
		t.Errorf("after a reboot: %s", got)
	}
	late.Adopt(Past{Cluster: "another"}, 300*second)
	if got := late.Past(300 * second).text(); got != whole {
		t.Errorf("with the history of another device: %s", got)
	}
}

// A holder that was renamed restarts, and copies a history that has its old name.
func TestRenameIsNoMove(t *testing.T) {
	var other, renamed Chronicle
	observe(&other, 60, 100)
	s := status("attic", 50*second, 0)
	s.Locks[0].OwnerName = "loft"
	renamed.See(s, 100*second)
	renamed.Adopt(other.Past(100*second), 100*second)
	if moves := renamed.See(s, 101*second); len(moves) > 0 {
		t.Errorf("%+v", moves)
	}
}

func TestMeasure(t *testing.T) {
	var c Chronicle
	start := time.Now()
	for i := range 6 * (Minutes + 10) {
		n := uint64(i)
		c.Measure(start.Add(time.Duration(i)*10*time.Second), Counters{TrafficBytes: n * 1000, Writes: n / 12, Writing: time.Duration(n/12) * 4 * time.Millisecond})
	}
	m := c.Measured()
	if len(m.Traffic) != Minutes || m.Traffic[0] != 100 || !reflect.DeepEqual(m.WriteMS[:2], []float64{0, 4}) && !reflect.DeepEqual(m.WriteMS[:2], []float64{4, 0}) {
		t.Errorf("%+v", m)
	}
}
