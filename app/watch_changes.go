package app

import (
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
)

// filter decides which events a watch shows.
type filter struct {
	keys     kv.Selection
	commands bool
}

func (f filter) shows(e kv.Event) bool {
	if e.Kind == kv.EventCommand {
		return f.commands
	}
	return f.keys.Has(e.Key)
}

// unsentEvents is the rest of the changes that one read has returned. One change can have as many events as the state
// has keys, so the events are neither copied nor sent at once.
type unsentEvents struct {
	changes []kv.Change
	// skip is the number of events of the first change that are done.
	skip int
}

// nextPart calls visit for the next events that f shows, and returns their size and the remaining events. visit gets
// the number of the event in its change, from 0 on, and whether that change has another event to show.
func (u unsentEvents) nextPart(f filter, visit func(c kv.Change, n int, more bool)) (size int, rest unsentEvents) {
	for len(u.changes) > 0 && size < partBytes {
		c := u.changes[0]
		i := slices.IndexFunc(c.Events[u.skip:], f.shows)
		if i < 0 {
			u = unsentEvents{changes: u.changes[1:]}
			continue
		}
		e := c.Events[u.skip+i]
		u.skip += i + 1
		size += itemFraming + len(e.Key) + len(e.Value)
		visit(c, u.skip-1, slices.ContainsFunc(c.Events[u.skip:], f.shows))
	}
	return size, u
}

// measure returns the results of nextPart without visiting any event.
func (u unsentEvents) measure(f filter) (size int, rest unsentEvents) {
	return u.nextPart(f, func(kv.Change, int, bool) {})
}

// read returns the next changes.
func (w *keyWatcher) read() (batch[kv.Change], error) {
	b, err := w.readChanges()
	if size, _ := (unsentEvents{changes: b.changes}).measure(w.filter); size <= maxShortPart {
		return b, err
	}
	// The changes are read again after the wait. Holding them for a slow caller would keep in memory what the History
	// has dropped meanwhile.
	if err := w.req.awaitReader(); err != nil {
		return batch[kv.Change]{}, err
	}
	return w.readChanges()
}

func (w *keyWatcher) sendChanges(changes []kv.Change) error {
	events := unsentEvents{changes: changes}
	if len(changes) > 0 {
		events.skip = w.start.passed(changes[0])
	}
	for {
		size, rest := events.measure(w.filter)
		if size == 0 {
			return w.sendHeader()
		}
		if err := w.send(size, func(out *output) error { return w.appendChanges(out, events) }); err != nil {
			return err
		}
		events = rest
	}
}

func (w *keyWatcher) appendChanges(out *output, events unsentEvents) (err error) {
	events.nextPart(w.filter, func(c kv.Change, n int, more bool) {
		e := c.Events[n]
		after := position{next: uint64(c.Index) + 1, cluster: w.cluster}
		if more {
			after = positionWithin(c, n+1, w.cluster)
		}
		line := api.Event{Index: uint64(c.Index), Term: uint64(c.Term), Kind: string(e.Kind), Key: e.Key, More: more, Position: after.String()}
		if e.Kind == kv.EventCommand || e.Kind == kv.EventPut {
			line.Bytes = api.BytesOf(e.Value)
		}
		err = errors.Join(err, w.appendLine(out, &line))
		w.told = line.Index + 1
	})
	return err
}
