package lease

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

var wanted = Renewed{PinWanted: true}

func pinned(t *testing.T) *scene {
	s := running(t, Config{Restart: true, Pins: true})
	s.send(Beat{}, wanted).does(Pin{Token: 7})
	s.send(Pinned{}).does(StorePin{})
	s.send(Beat{}, Renewed{Reply: noAnswer}).doesNo(Extend{})
	return s.send(PinChanged{})
}

// A pin stands in for a renewal only when that has timed out, so the tenure must last until then.
func TestPinStandsInForRenewalsWithoutAnswer(t *testing.T) {
	s := pinned(t)
	for range 10 {
		s.send(Beat{}).pass(ttl / 4).send(Renewed{Reply: noAnswer}).pass(ttl / 10).is(Running)
	}
	s.send(AddressFailed{errTest}).is(Running)
	s.send(Exited{}, Assessed{Fit: false}).is(Backoff)
	s.send(Stop{errTest}, RevisionRead{}).doesNo(Release{}).finishes(0, nil)
}

func TestUnpinFollowsARenewalAfterThePinIsForgotten(t *testing.T) {
	unwanted := Renewed{Lock: api.Lock{Pin: 9}}
	s := pinned(t)
	s.send(Beat{}, unwanted).does(ForgetPin{})
	s.send(Beat{}).pass(1).send(PinChanged{}, unwanted).doesNo(ForgetPin{}, Unpin{})
	s.pass(1).send(Beat{}, unwanted, PinChanged{}).does(ForgetPin{}, Unpin{Number: 9})
}

func TestPinIsLostOnlyIfTheClusterRefusesIt(t *testing.T) {
	s := pinned(t)
	s.send(Beat{}, Renewed{Reply: lost}, Pinned{noAnswer}).is(Running)
	s.send(Beat{}, Renewed{Reply: lost}, Pinned{lost}).is(Killing)
	s.send(Exited{}, RevisionRead{}, Pinned{lost}).is(Waiting).does(ForgetPin{})
	s.send(PinChanged{}).does(Survey{Wait: MaxWait})
}

func TestStoredPinStartsAloneAfterTwoTTLs(t *testing.T) {
	s := newScene(t, Config{Pins: true})
	s.send(Begin{Pinned: boiler}).does(Pin{Token: 7, Timeout: 2 * ttl})
	s.pass(2*ttl - 1).send(Pinned{noAnswer}).is(Waiting)
	s.pass(1).send(Renewed{Reply: noAnswer}).does(Prepare{Pinned: true})
}

func TestReleaseWaitsForTheStoreOfAPin(t *testing.T) {
	s := running(t, Config{Pins: true})
	s.send(Beat{}, wanted, Pinned{}, Exited{}, RevisionRead{}).is(HandingOver)
	s.send(PinChanged{}).doesNo(Release{}).finishes(0, nil)
}

var alone = Renewed{Alone: true}

func forced(t *testing.T) *scene {
	s := newScene(t, Config{Restart: true, Pins: true, Data: true})
	s.send(Begin{}, Surveyed{Alone: boiler}, alone).doesNo(Acquire{}, Pin{}).does(Prepare{Pinned: true})
	return s.send(Prepared{}, Started{}).is(Running)
}

func TestForcedPinNeedsNoCluster(t *testing.T) {
	s := forced(t)
	for range 20 {
		s.pass(second).send(Beat{}, alone).is(Running).doesNo(Pin{}, ForgetPin{})
	}
	s.send(Stop{errTest}).is(Stopping)
	s.send(Exited{}, RevisionRead{}).does(Send{Leased: false})
	s.send(Sent{}).doesNo(Release{}).finishes(0, nil)
}

func TestForcedPinThawsAPausedProgram(t *testing.T) {
	s := paused(t).pass(minute)
	s.send(Beat{}, alone).is(Running).does(Resume{s.freezingTerm()})
}

func TestEndOfAForcedPinFencesTheProgram(t *testing.T) {
	forced(t).send(Beat{}, Renewed{Reply: lost}).is(Killing)
	forced(t).send(Beat{}, Renewed{Reply: noAnswer}).pass(7 * second).is(Killing)
}
