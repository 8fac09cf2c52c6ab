package alarm

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var seeds = flag.Int("seeds", 9, "the number of random histories")

// slowProgram is the longest time that the alarm program of a random history takes.
const slowProgram = 20 * time.Second

func TestAlarmHistories(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, uint64(seed))
				s.locked(func() { s.slowest = []time.Duration{0, time.Second, slowProgram}[seed%3] })
				for range 3 {
					s.storm()
					s.calm()
				}
			})
		})
	}
}

func (s *site) storm() {
	for range 25 {
		s.phone.note(s.disturb())
		s.pass(time.Duration([]int{1, 3, 9, 11, 15, 45, 150}[s.random.IntN(7)]) * time.Second)
	}
}

func (s *site) disturb() (event string) {
	d := s.members[s.random.IntN(len(s.members))]
	if s.leader != nil && s.random.IntN(2) == 0 {
		d = s.leader
	}
	switch kind := s.random.IntN(16); kind {
	case 0, 1:
		s.newLeads = true
		return "an election"
	case 2:
		s.powerOff(d)
		return "no power for " + d.id
	case 3:
		s.powerOff(d)
		s.pass(time.Second)
		s.powerOn(d)
		return "a restart of " + d.id
	case 4:
		for _, d := range s.members {
			s.powerOff(d)
		}
		s.pass(time.Second)
		s.repair(d)
		return "a power cut, and no return of " + d.id
	case 5:
		s.locked(func() { d.cut = true })
		return "a loose cable on " + d.id
	case 6, 7:
		s.repair(nil)
		return "all devices are back"
	case 8, 9:
		s.locked(func() { s.offline = !s.offline })
		return fmt.Sprint("offline: ", s.offline)
	case 10, 11:
		d.diskLow = d.diskLow != (d.notifier != nil)
		return fmt.Sprint("disk low on ", d.id, ": ", d.diskLow)
	case 12:
		s.failed = [][]string{nil, {"door"}, {"temp"}, {"door", "temp"}}[s.random.IntN(4)]
		return fmt.Sprint("failed queues: ", s.failed)
	case 13, 14:
		s.shop = []string{"", "no_standby", "service_failing", "stopped"}[s.random.IntN(4)]
		return "shop: " + s.shop
	}
	return s.replaceCard(d)
}

// repair brings all devices but one back.
func (s *site) repair(except *device) {
	for _, d := range s.members {
		if d != except {
			s.locked(func() { d.cut = false })
			s.powerOn(d)
		}
	}
}

// replaceCard takes the next step: a card dies, a namesake joins, or the dead member is removed.
func (s *site) replaceCard(d *device) (event string) {
	dead := slices.IndexFunc(s.members, func(d *device) bool { return d.dead })
	switch {
	case dead < 0:
		s.powerOff(d)
		d.dead = true
		return "a dead card in " + d.id
	case s.leader == nil:
		return "nothing"
	case len(s.members) == 3:
		s.join(s.members[dead].name)
		return "a namesake joins"
	}
	s.locked(func() { s.members = slices.Delete(s.members, dead, dead+1) })
	return "the dead member is removed"
}

// calm ends the faults that keep messages from arriving, and has the phone judged. Other problems stay.
func (s *site) calm() {
	s.phone.note("calm")
	s.locked(func() { s.offline = false })
	s.repair(nil)
	s.pass(10 * time.Minute)
	isOff := func(id string) bool {
		return !slices.ContainsFunc(s.connected(), func(d *device) bool { return d.id == id })
	}
	s.phone.judgePresent(s.problems(), isOff)
	if names := s.refusals(); names != "" {
		s.t.Errorf("a message still waits on %s", names)
	}
}

func (s *site) expect(messages, refusals string) {
	s.t.Helper()
	if got := s.phone.summary(); got != messages || s.refusals() != refusals {
		s.t.Errorf("the phone has %q, and messages wait on %q; want %q and %q", got, s.refusals(), messages, refusals)
	}
}

func atASite(t *testing.T, story func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.pass(time.Minute)
		story(s)
	})
}

func TestMessagesArriveLateAndInOrder(t *testing.T) {
	atASite(t, func(s *site) {
		s.locked(func() { s.offline = true })
		s.failed = []string{"door"}
		s.pass(time.Minute)
		s.failed = nil
		s.pass(time.Minute)
		first := s.leader
		s.expect("", first.name)
		s.powerOff(first)
		s.pass(3 * time.Minute)
		s.expect("", s.leader.name)
		s.locked(func() { s.offline = false })
		s.pass(maxPause)
		s.expect("+queue_failed-queue_failed+member_missing", "")
	})
}

func TestASwitchThatWasOffGivesNoMessage(t *testing.T) {
	atASite(t, func(s *site) {
		s.locked(func() {
			s.offline = true
			for _, d := range s.members {
				d.cut = true
			}
		})
		s.pass(150 * time.Second)
		if _, refusal := s.members[0].notifier.Problems(); refusal == "" {
			s.t.Error("no message waits")
		}
		s.locked(func() { s.offline = false })
		s.repair(nil)
		s.pass(2 * time.Second)
		s.expect("", "")
		s.pass(10 * time.Minute)
		s.expect("", "")
	})
}

func TestALackOfStandbysIsOverOnlyWithAStandby(t *testing.T) {
	atASite(t, func(s *site) {
		for _, state := range []string{"no_standby", "service_failing", "no_standby", "stopped", "no_standby", ""} {
			s.shop = state
			s.pass(5 * time.Minute)
		}
		s.expect("+no_standby+service_failing-service_failing-no_standby", "")
	})
}

func TestAReplacedCardIsOneAlarm(t *testing.T) {
	atASite(t, func(s *site) {
		kitchen := s.named("kitchen")
		for _, want := range []string{"+member_missing", "+member_missing", "+member_missing-member_missing"} {
			s.replaceCard(kitchen)
			s.pass(5 * time.Minute)
			s.expect(want, "")
		}
	})
}

func TestARestartDoesNotEndALackOfQuorum(t *testing.T) {
	atASite(t, func(s *site) {
		kitchen := s.named("kitchen")
		s.powerOff(s.named("attic"))
		s.powerOff(s.named("cellar"))
		s.pass(5 * time.Minute)
		s.powerOff(kitchen)
		s.powerOn(kitchen)
		s.pass(5 * time.Minute)
		s.expect("+no_quorum", "")
		s.repair(nil)
		s.pass(5 * time.Second)
		s.expect("+no_quorum-no_quorum", "")
	})
}
