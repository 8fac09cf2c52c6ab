package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// event is a line of the engine's log.
type event struct {
	Action string
	Actor  struct {
		ID         string
		Attributes map[string]string // the labels of the container, "image", and the "signal" of a kill
	}
}

func (e event) container() container {
	return container{ID: e.Actor.ID, Image: e.Actor.Attributes["image"], Labels: e.Actor.Attributes}
}

// Watch calls changed after each event of the project, until ctx ends.
func (p *Project) Watch(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		if stream, err := open(ctx, "/events?"+p.wideFilter("create", "start", "kill", "die", "stop", "destroy", "pause", "unpause", "health_status")); err == nil {
			changed() // events may have been missed
			for range readEvents(stream) {
				changed()
			}
			_ = stream.Close() // it was only read
		}
		clock.Sleep(ctx, engineTimeout)
	}
}

// pastEvents returns what a container does not tell when it is asked, from the 256 events that dockerd keeps. A dockerd
// that ends stops its containers as a person would. It takes no new connection by then, so those stops never show here.
func (p *Project) pastEvents(ctx context.Context) ([]event, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	engine.CloseIdleConnections()
	now := time.Now() // without an end, the answer would go on for ever
	body, err := open(ctx, fmt.Sprintf("/events?since=1&until=%d.%09d&%s", now.Unix(), now.Nanosecond(), p.wideFilter("start", "kill", "stop")))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	log := slices.Collect(readEvents(io.LimitReader(body, maxAnswerBytes)))
	return log, ctx.Err()
}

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
