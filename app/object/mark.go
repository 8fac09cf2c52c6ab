package object

// Mark decides when a stream tells its program that it has caught up. A stream sets it to Mark{Wanted: true}
// right after a linearizable read.
type Mark struct {
	Wanted bool
	known  bool   // at is set
	at     uint64 // the newest number after that read
	sent   bool
}

// Reached reports whether the mark is due now. The program has the commands up to number, or is about to
// get the checkpoint of o, after which it has to catch up again.
func (m *Mark) Reached(o *Object, number uint64, restore bool) bool {
	if !m.known || restore {
		m.known = true
		m.sent = false
		m.at = o.Number()
	}
	if !m.Wanted || m.sent || restore || number < m.at {
		return false
	}
	m.sent = true
	return true
}
