package powercut

// History has the durable data and the data in flight at each position of a recording.
type History struct {
	at []moment
}

// moment is the state of the disk after a number of events.
type moment struct {
	durable *Image
	// flight has the later events that are not durable, in order.
	flight []flying
}

// flying is an event in flight.
type flying struct {
	Event
	lost bool // the sync failed, so no later sync covers this event
}

// Faults selects the defects of a disk.
type Faults struct {
	// Lies makes every sync succeed without an effect.
	Lies bool
}

// NewHistory evaluates a recording. Several goroutines may read a History.
func NewHistory(r Recording, f Faults) *History {
	h := &History{at: make([]moment, 0, len(r.Events)+1)}
	now := moment{durable: r.Base.Clone()}
	h.at = append(h.at, now)
	for _, e := range r.Events {
		switch e.Kind {
		case Mark:
		case Sync:
			if !f.Lies {
				now = now.sync(e.Ino)
			}
		case SyncFailed:
			now = now.loseSync(e.Ino)
		case Create, Mkdir:
			now = now.add(e)
			// The inode exists as soon as its name does. Its content may come later.
			now.durable = now.durable.Clone()
			now.durable.applyInode(e)
		default:
			now = now.add(e)
		}
		h.at = append(h.at, now)
	}
	for _, m := range h.at {
		m.durable.freeze()
	}
	return h
}

// Len returns the number of positions, which is the number of events plus one.
func (h *History) Len() int { return len(h.at) }

// InFlight returns the number of changes that are not durable after pos events.
func (h *History) InFlight(pos int) int { return len(h.at[pos].flight) }

// Cached returns the page cache of the running system after pos events.
func (h *History) Cached(pos int) *Image {
	m := h.at[pos]
	im := m.durable.Clone()
	for _, e := range m.flight {
		im.apply(e.Event)
	}
	return im
}

func (m moment) add(e Event) moment {
	// The slice is copied, because earlier moments share its array.
	m.flight = append(m.flight[:len(m.flight):len(m.flight)], flying{Event: e})
	return m
}

// covered reports whether a sync of i makes e durable.
func (e flying) covered(i Ino) bool {
	switch e.Kind {
	case Write, Truncate:
		return e.Ino == i && !e.lost
	}
	return e.Dir == i
}

func (m moment) sync(i Ino) moment {
	next := moment{durable: m.durable}
	for _, e := range m.flight {
		if !e.covered(i) {
			next.flight = append(next.flight, e)
			continue
		}
		if next.durable == m.durable {
			next.durable = m.durable.Clone()
		}
		switch e.Kind {
		case Write, Truncate:
			next.durable.applyData(e.Event)
		default:
			next.durable.applyName(e.Event)
		}
	}
	return next
}

func (m moment) loseSync(i Ino) moment {
	next := moment{durable: m.durable}
	for _, e := range m.flight {
		e.lost = e.lost || e.covered(i)
		next.flight = append(next.flight, e)
	}
	return next
}
