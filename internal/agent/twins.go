package agent

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// twinPause is the time between two questions to a twin, in heartbeats.
	twinPause = 4
	// twinQuestions is the number of unanswered questions after which a twin counts as gone.
	twinQuestions = 5
	// twinLasts is the number of questions after which an answer is a finding. Until then a copy usually stops,
	// or takes a new identity.
	twinLasts = 2
	// maxSuspects is how many addresses may wait for a question. Further ones are dropped.
	maxSuspects = 8
	// suspectPause limits the packets that forged announcements can cause.
	suspectPause = 100 * time.Millisecond
)

// twinTask watches for another running device with the identity of this one.
type twinTask struct {
	device   *device
	suspects chan netip.AddrPort
	proofs   chan netip.AddrPort
	lasting  atomic.Pointer[netip.AddrPort] // nil without a twin
}

func newTwinTask(d *device) *twinTask {
	return &twinTask{device: d, suspects: make(chan netip.AddrPort, maxSuspects), proofs: make(chan netip.AddrPort, 1)}
}

func (t *twinTask) suspect(at netip.AddrPort) { offerAddress(t.suspects, at) }
func (t *twinTask) proved(at netip.AddrPort)  { offerAddress(t.proofs, at) }

func offerAddress(to chan<- netip.AddrPort, at netip.AddrPort) {
	select {
	case to <- at:
	default:
	}
}

func (t *twinTask) run(ctx context.Context) error {
	d := t.device
	for {
		select {
		case <-ctx.Done():
			return nil
		case at := <-t.suspects:
			d.comms.AskTwin(at)
			clock.Sleep(ctx, suspectPause)
		case at := <-t.proofs:
			if d.mayBeUnused(ctx) {
				d.log.Info("another device has this identity; the agent starts again to take a new one")
				return errRenew
			}
			t.follow(ctx, at)
		}
	}
}

// follow reports a twin for as long as it answers.
func (t *twinTask) follow(ctx context.Context, at netip.AddrPort) {
	d := t.device
	ticker := time.NewTicker(twinPause * d.cfg.Timing.Heartbeat)
	defer ticker.Stop()
	var asked, answered int
	for asked-answered <= twinQuestions {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			asked++
			d.comms.AskTwin(at)
		case from := <-t.proofs:
			at = from
			answered = asked
			if asked >= twinLasts {
				t.lasting.Store(&from)
			}
		}
	}
	t.lasting.Store(nil)
}

// place returns where the twin is, or "" if there is none.
func (t *twinTask) place() string {
	switch at := t.lasting.Load(); {
	case at == nil:
		return ""
	case at.IsValid():
		return at.Addr().String()
	}
	return "the MQTT broker"
}
