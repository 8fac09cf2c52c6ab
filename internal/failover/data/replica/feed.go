package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/stream"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// wornInterval is the time between two versions for a device that writes too much. A longer one saves
// little.
const wornInterval = 5 * time.Second

// followRequest asks the holder for a stream.
type followRequest struct {
	// Session tells a repeated request from that of a receiver that has started over.
	Session uint64        `json:"session"`
	Copy    takeover.Copy `json:"copy"`
	// Guest asks for one version, for an export. The device does not become current by it.
	Guest bool `json:"guest,omitempty"`
}

func (f followRequest) topic() string {
	if f.Guest {
		return fmt.Sprintf("%s-%x", stream.Topic, f.Session)
	}
	return stream.Topic
}

type followAnswer struct {
	Trouble string `json:"trouble,omitempty"` // why the holder makes no versions
}

type feedID struct {
	device string
	guest  bool
}

// feed is the holder's side of one stream. tenure.mu guards it.
type feed struct {
	followRequest
	stop  context.CancelFunc
	ended bool
	heard time.Time
	gauge gauge
	// settle asks the sender for a checkpoint on the standby. settled says that a version has followed it.
	settle, settled bool
	hurry           wakeup.Signal
}

func (r *Replica) follow(_ context.Context, from string, request followRequest) (followAnswer, error) {
	v, _ := r.readView()
	if v.tenure == nil {
		// A standby hears of a new holder a moment before that one is ready.
		r.disk.Lock()
		v, _ = r.readView()
		r.disk.Unlock()
	}
	if v.tenure == nil {
		return followAnswer{}, errors.New("the program does not run on that device")
	}
	if v.set != nil {
		if err := r.Layout.Mark(v.set.Device); err != nil {
			return followAnswer{}, err
		}
	}
	return followAnswer{Trouble: v.tenure.lastingTrouble()}, v.tenure.feed(feedID{from, request.Guest}, request)
}

func (t *tenure) lastingTrouble() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	// During a suspension, an export has a source of its own.
	if t.trouble == nil || errors.Is(t.trouble, errNoRecentVersion) || time.Since(t.captured) < troubleFor {
		return ""
	}
	return t.trouble.Error()
}

func (t *tenure) feed(id feedID, request followRequest) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.feeds, func(id feedID, f *feed) bool { return f.ended && !t.tracker.MayBeCurrent(id.device) })
	switch old := t.feeds[id]; {
	case t.ctx.Err() != nil:
		return t.ctx.Err()
	case old == nil && len(t.feeds) >= lock.MaxCopies-1:
		return fmt.Errorf("the data has %d copies, which is the limit", lock.MaxCopies)
	case old == nil:
	case old.Session == request.Session && !old.ended:
		old.heard = time.Now()
		return nil
	default:
		old.stop()
	}
	if !id.guest {
		t.tracker.NoteCopy(id.device, request.Copy)
		t.wake()
	}
	ctx, stop := context.WithCancel(t.ctx)
	f := &feed{followRequest: request, stop: stop, heard: time.Now(), hurry: wakeup.New()}
	t.feeds[id] = f
	t.tasks.Go(func() {
		defer stop()
		t.send(ctx, id.device, f)
		t.locked(func() { f.ended = true })
	})
	return nil
}

// relay outlasts a restart of this device's agent. The receiver recognizes a repeated message.
func (t *tenure) relay(ctx context.Context, topic, device string, message []byte) ([]byte, error) {
	for {
		answer, err := t.Agent.CallProgram(ctx, t.Name, topic, device, message)
		if err == nil {
			return answer, nil
		}
		if ctx.Err() != nil || client.Code(err) == api.CodeNoAnswer {
			return answer, err
		}
		clock.Sleep(ctx, retryPause)
	}
}

// send ends at the first error. The standby reports its own failures, and asks for a new stream.
func (t *tenure) send(ctx context.Context, device string, f *feed) {
	source := t.source
	stopped := f.Guest && t.awaitsPerson()
	if stopped {
		if present, err := t.presentFolders(ctx); err == nil { // if they are gone, the last version may still be readable
			defer present.Close()
			source = present
		}
	}
	sender := stream.Sender{
		Offer: t.offer, Cursor: source.Subscribe(), Window: stream.MaxWindow,
		Call: func(ctx context.Context, message []byte) ([]byte, error) {
			return t.relay(ctx, f.topic(), device, message)
		},
		Progress: func(missing, total int64) {
			t.locked(func() {
				f.heard = time.Now()
				f.gauge.note(missing, total, f.heard)
			})
		},
	}
	defer sender.Cursor.Close()
	if !f.Guest {
		sender.Suspects = func() []string { return t.suspectsFor(device) }
		sender.Describe = func(p string) string { return t.describeFile(ctx, p) }
	}
	t.hurry.Wake() // the last version may not be durable
	select {
	case <-sender.Cursor.Ready():
	case <-ctx.Done():
	}
	for f.Guest && source == t.source && t.lastingTrouble() != "" && ctx.Err() == nil {
		clock.Sleep(ctx, retryPause) // a stale version must not pass for a backup
	}
	for number := uint64(0); ctx.Err() == nil; {
		var safe takeover.Version
		t.locked(func() {
			safe = t.tracker.Safe()
			sender.Settle = sender.Settle || f.settle
			f.settle = false
			f.heard = time.Now() // it owes no answer so far
		})
		v, confirmed, err := sender.Round(ctx, safe)
		if err != nil {
			return
		}
		if confirmed && f.Guest {
			return // an export needs only one version
		}
		if f.Guest && (source != t.source || (!stopped && t.awaitsPerson())) {
			return // its source makes no further version, so the export must ask for a new stream
		}
		t.locked(func() {
			if confirmed && ctx.Err() == nil {
				t.tracker.NoteConfirmed(device, t.offer.Name(v), v.At, time.Now())
				t.confirmed[device] = v.Number
				f.settled = !f.settle && !sender.Settle && !sender.Packing
				t.wake()
			}
		})
		if sender.Worn && confirmed {
			pause(ctx, min(wornInterval, t.MaxLoss()/lossShare), f.hurry)
		}
		// The call after a version tells what is safe.
		beat := time.After(heartbeat)
		if v.Number == number {
			beat = tick.After(t.idleBeat())
		}
		number = v.Number
		select {
		case <-sender.Cursor.Ready():
		case <-f.hurry:
		case <-beat:
		case <-ctx.Done():
		}
	}
}
