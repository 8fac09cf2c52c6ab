package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// maxRemembered limits the containers whose past is kept. When it is reached, all are forgotten.
const maxRemembered = 1024

// event is a line of the engine's log.
type event struct {
	Action string
	Actor  struct {
		ID         string
		Attributes map[string]string // the labels of the container, "image", and the "signal" of a kill
	}
	TimeNano int64
}

func (e event) container() container {
	// The time is rounded up, so that it lies after that of each earlier container.
	return container{ID: e.Actor.ID, Image: e.Actor.Attributes["image"], Labels: e.Actor.Attributes, Created: time.Unix(0, e.TimeNano).Unix() + 1}
}

// eventHistory is what dockerd does not tell about a container when it is asked.
type eventHistory struct {
	signalled bool // `docker kill` or `docker stop` has sent it a signal since its start
	stopped   bool // by `docker stop`
	leftOut   bool // of a start by a person
	postponed bool // its start, for a stop by a person
	daemon    bool // it has ended before, and was no job then

	signal string // the number of the last such signal

	launches int  // its creation and its starts, while Watch has listened
	reported bool // by NewImages, since the last of them
}

// events remembers the past of containers, by their ID. It is safe for concurrent use.
type events struct {
	mu      sync.Mutex
	history map[string]eventHistory
	since   time.Time // of the last forget
	// done has the parts that were last seen as jobs that have ended. `docker system prune` removes those.
	done map[string]bool
	// asked has the parts that a person's command has set out to start in this run. That command keeps their order.
	asked map[string]bool
	// oneOffs has the containers of `docker compose run` that NewImages has yet to report.
	oneOffs []container
	// caughtUp is false until oneOffs also has those from before the start of this process.
	caughtUp bool

	stops stops // outlast forget
}

// actionRestarted is edgeraft's own event, beside those of dockerd.
const actionRestarted = "restarted by edgeraft"

func (e *events) note(id, action, signal string) {
	e.change(id, func(p *eventHistory) {
		switch action {
		case "create":
			p.launches++
			p.reported = false // it may have been listed before its event
		case "kill":
			p.signalled = true
			p.signal = signal
		case "stop":
			p.stopped = true
		case "start":
			*p = eventHistory{daemon: p.daemon, launches: p.launches + 1}
		case actionRestarted:
			*p = eventHistory{daemon: true, launches: p.launches, reported: p.reported}
		}
	})
}

func (e *events) change(id string, do func(*eventHistory)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	p := e.history[id]
	do(&p)
	if e.history == nil || len(e.history) >= maxRemembered {
		e.history = map[string]eventHistory{}
	}
	e.history[id] = p
}

func (e *events) of(id string) eventHistory {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.history[id]
}

func (e *events) noteDone(part string, done bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.done == nil {
		e.done = map[string]bool{}
	}
	e.done[part] = done
}

func (e *events) wasDone(part string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.done[part]
}

func (e *events) noteAsked(asked bool, parts ...string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.asked == nil {
		e.asked = map[string]bool{}
	}
	for _, name := range parts {
		e.asked[name] = asked
	}
}

func (e *events) wasAsked(part string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.asked[part]
}

func (e *events) forget() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.history = nil
	e.asked = nil
	e.oneOffs = nil
	e.caughtUp = true
	e.since = time.Now()
}

func (e *events) began() time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.since
}

// Watch implements service.Resource.
func (p *Project) Watch(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		if stream, err := open(ctx, "/events?"+p.wideFilter("create", "start", "kill", "die", "stop", "destroy", "pause", "unpause", "health_status")); err == nil {
			changed() // events may have been missed
			for e := range readEvents(stream) {
				p.events.note(e.Actor.ID, e.Action, e.Actor.Attributes["signal"])
				if c := e.container(); e.Action == "start" && c.oneOff() && p.describes(c) {
					p.events.noteOneOff(c)
				} else if e.Action == "start" && !c.oneOff() {
					p.events.stops.noteStartEvent(time.Unix(0, e.TimeNano), c.Labels[labelPart])
				}
				changed()
			}
			_ = stream.Close() // it was only read
			// A dockerd that ends stops its containers, and nobody would start them again.
			p.events.forget()
		}
		clock.Sleep(ctx, engineTimeout)
	}
}

func eventTime(t time.Time) string { return fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond()) }

func readEvents(stream io.Reader) iter.Seq[event] {
	return func(yield func(event) bool) {
		for lines := json.NewDecoder(stream); ; {
			var e event
			if lines.Decode(&e) != nil || !yield(e) {
				return
			}
		}
	}
}
