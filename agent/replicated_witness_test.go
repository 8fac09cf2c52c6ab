package agent_test

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// depositByCurl sends a command whose outcome no sender hands over.
func (p *process) depositByCurl() {
	p.t.Helper()
	_, err := p.socket.Append(p.ctx, "o", 1, []byte("5"))
	p.check(err)
}

func (p *process) awaitWriters(done func(api.Writers) bool) {
	p.t.Helper()
	for poll := time.Tick(20 * time.Millisecond); ; <-poll {
		found, err := p.socket.Writers(p.ctx, "o", false)
		p.check(err)
		if done(found) {
			return
		}
	}
}

func TestCommandFromCurlOutlastsAnEdit(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.open(p.socket, bank(0), replicated.Options{Code: "old"})
	p.depositByCurl()
	p.awaitWriters(func(found api.Writers) bool { return found.Object.Checkpoint == 2 })
	old.Close()
	s.open(p.socket, bank(1), replicated.Options{Code: "new"}).propose("5", "9")
}

func TestCommandThatAStartHasAppliedIsNotRepeatedWithOtherCode(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.open(p.socket, largeBank(0), replicated.Options{}).Close()
	p.depositByCurl()
	reader := s.open(p.socket, largeBank(0), replicated.Options{Code: "old"})
	if found, err := p.socket.Writers(s.ctx, "o", false); err != nil || len(found.Writers) != 1 {
		t.Errorf("after the start, the writers are %+v: %v", found.Writers, err)
	}
	reader.Close()
	s.refused(p.socket, largeBank(1), replicated.Options{Code: "new"}, "command 2", "state.Sum")
}

func TestOnCommandFollowsTheHandOver(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	var handedOver atomic.Bool
	c := p.through(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("has") == api.HasState {
			handedOver.Store(true)
		}
		return false
	})
	seen := make(chan bool, 1)
	s.open(c, bank(0), replicated.Options{OnCommand: func(replicated.Applied) { seen <- handedOver.Load() }})
	p.depositByCurl()
	if !<-seen {
		t.Error("the hook sees an outcome that the agent lacks")
	}
}

func TestPowerCutHidesNoCommandFromCurl(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.open(p.forgetful(), bank(0), replicated.Options{Code: "old"})
	p.depositByCurl()
	s.check(old.Read(s.ctx, func() {}))
	old.Close()
	s.refused(p.socket, bank(1), replicated.Options{Code: "new"}, "command 2 was not recorded")
}

func TestSeveralWritersRecordACommandFromCurl(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	first := s.open(a.socket, bank(0), replicated.Options{Code: "old"})
	s.open(b.socket, bank(0), replicated.Options{Code: "old"}).propose("5", "5")
	first.propose("5", "10")
	a.depositByCurl()
	a.awaitWriters(func(found api.Writers) bool { return found.Object.Checkpoint == 4 })
}

func TestReaderDoesNotRelyOnAWriterThatMissesTheCommand(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	reader := s.open(b.socket, bank(0), replicated.Options{Code: "old"})
	const absent = "00000000.00000000.00000000.00000000.00000000"
	s.check(a.socket.HandOver(s.ctx, "o", client.Handover{Build: absent, At: api.Position{Lineage: a.object().Lineage, Number: 1}, Has: api.HasNoTime}))
	b.depositByCurl()
	s.check(reader.Read(s.ctx, func() {}))
	reader.Close()
	b.awaitWriters(func(found api.Writers) bool { return found.Object.Checkpoint == 2 })
}

func TestReaderWithOtherCodeLeavesTheOutcomeToTheSender(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	reader := s.open(b.through(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("has") == api.HasState {
			t.Errorf("the reader sends a state to %s", r.URL)
		}
		return false
	}), bank(1), replicated.Options{Code: "new"})
	s.depositTwice(a.forgetful(), bank(0), "old")
	s.check(reader.Read(s.ctx, func() {}))
	reader.Close()
}

func TestEditedReaderDoesNotDisplaceARunningSender(t *testing.T) {
	testenv.Slow(t)
	for device, name := range []string{"on its device", "on another"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 2, 1)
			devices := []*process{s.foundPackaged(0), s.runPackaged(1)}
			p := devices[0]
			sender := s.depositTwice(p.socket, bank(0), "old")
			before, err := p.socket.Writers(s.ctx, "o", false)
			s.check(err)
			reader := s.open(devices[device].socket, bank(1), replicated.Options{Code: "new"})
			after, err := p.socket.Writers(s.ctx, "o", false)
			s.check(err)
			if !slices.Equal(before.Writers, after.Writers) {
				t.Errorf("the writers were %+v, and are %+v", before.Writers, after.Writers)
			}
			sender.propose("5", "15")
			s.check(reader.Read(s.ctx, func() {}))
			reader.Close()
			sender.Close()
			s.open(p.socket, bank(0), replicated.Options{Code: "old"}).propose("5", "20")
		})
	}
}
