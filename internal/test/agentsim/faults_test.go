package agentsim

import (
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// maxForgotten is the most flushed writes that a bad card loses or damages.
const maxForgotten = 6

var errNoLeader = errors.New("no device leads")

// faults has what may happen in a busy round, and how often. Each function gets the device that it strikes.
var faults = []struct {
	name   string
	weight int
	strike func(*world, *device)
}{
	{"power cut", 2, func(_ *world, d *device) { d.cutPower() }},
	{"short power cut", 4, (*world).reboot},
	{"power cut of all", 1, func(w *world, _ *device) { w.rebootAll() }},
	{"power cut within a put into an outbox", 2, (*world).rebootWithinPut},
	{"restart of an agent", 1, (*world).restartAgent},
	{"pulled cable", 2, func(w *world, d *device) { w.network.change(func(b *breaks) { b.unplugged[d.place] = true }) }},
	{"pulled cable for a TTL", 2, (*world).isolate},
	{"broken paths", 2, (*world).breakPaths},
	{"outage of the broker", 1, func(w *world, _ *device) { w.network.change(func(b *breaks) { b.brokerDown = true }) }},
	{"gap in all connections", 1, func(w *world, _ *device) { w.interrupt(w.dice.upTo(5 * time.Second)) }},
	{"noise", 3, (*world).makeNoise},
	{"slow card", 2, func(w *world, d *device) {
		d.card.set(oneOf(w.dice, 30*time.Millisecond, w.dice.upTo(3*time.Second)), false)
	}},
	{"full card", 2, func(_ *world, d *device) { d.card.set(fastFlush, true) }},
	{"command of the operator", 6, func(w *world, _ *device) { w.operator.begin() }},
	{"repair of a device", 5, (*world).repairDevice},
	{"repair of everything", 8, func(w *world, _ *device) { w.repairAll() }},
}

func (w *world) strike() {
	d := oneOf(w.dice, w.all...)
	if leader, _ := w.leader(); leader != nil && w.dice.chance(20) {
		d = leader
	}
	total := 0
	for _, f := range faults {
		total += f.weight
	}
	roll := w.dice.below(total)
	for _, f := range faults {
		if roll -= f.weight; roll < 0 {
			w.note("FAULT: %s, at %s", f.name, d.name)
			f.strike(w, d)
			return
		}
	}
}

// leader returns the leader of the highest term, and its status. Both are nil without one.
func (w *world) leader() (leader *device, status *api.Status) {
	for _, d := range w.all {
		s := d.status()
		if s != nil && s.Node.Role == "leader" && (status == nil || s.Node.Term > status.Node.Term) {
			leader = d
			status = s
		}
	}
	return leader, status
}

func (w *world) reboot(d *device) {
	d.cutPower()
	time.Sleep(w.dice.upTo(2 * time.Second))
	w.switchOn(d)
}

// rebootWithinPut pulls the cable of a device, so that its programs need the outbox, and waits some time for a flush there.
func (w *world) rebootWithinPut(d *device) {
	const flush = 100 * time.Millisecond
	w.network.change(func(b *breaks) { b.unplugged[d.place] = true })
	d.card.set(flush, false)
	for end := time.Now().Add(10 * time.Second); d.isOn() && !d.card.flushesOutbox() && time.Now().Before(end); {
		time.Sleep(flush / 2)
	}
	w.reboot(d)
	w.repairDevice(d)
}

// restartAgent spares a device that may be joining. That call can outlast its agent, and only the end of a real
// process would stop it.
func (w *world) restartAgent(d *device) {
	if s := d.status(); s != nil && s.Node.State == "member" && !w.operator.typing.Load() {
		d.restartAgent()
	}
}

func (w *world) rebootAll() {
	for _, d := range w.all {
		d.cutPower()
	}
	for _, d := range w.all {
		time.Sleep(w.dice.upTo(time.Second))
		w.switchOn(d)
	}
}

// switchOn boots a device that is off, often with a card that has lost or damaged its last writes.
func (w *world) switchOn(d *device) {
	switch {
	case d.isOn():
	case w.dice.chance(80) && w.mayForget(d):
		w.count("faults: a card lost flushed writes")
		d.boot(oneOf(w.dice, 1, 1+w.dice.below(maxForgotten)))
	default:
		d.boot(0)
	}
}

// mayForget reports whether a quorum of the other voters has stored the newest term, and all entries that a device had.
// That is what makes the device a minority. Otherwise an election could lose an acknowledged write, and no algorithm
// could tell.
func (w *world) mayForget(d *device) bool {
	_, lead := w.leader()
	if lead == nil || d.last == nil || lead.Node.Term < d.last.Term || w.operator.typing.Load() {
		return false
	}
	voters := votersOf(lead)
	keepers := 0
	for _, other := range w.all {
		s := other.status()
		if s == nil || s.Node.Term != lead.Node.Term || s.Node.LastTerm != lead.Node.Term || s.Node.Stable < max(d.last.Last, s.Node.Commit) {
			continue
		}
		for _, m := range voters {
			if m.ID == s.Node.ID && (m.Self || lead.Node.Last-*m.Lag >= d.last.Last) {
				keepers++
			}
		}
	}
	return keepers > len(voters)/2
}

// isolate lets the locks of a device expire while the others work.
func (w *world) isolate(d *device) {
	w.repairAll()
	time.Sleep(w.election())
	w.network.change(func(b *breaks) { b.unplugged[d.place] = true })
	time.Sleep(w.shortestTTL() + w.election())
}

// breakPaths cuts a device off from some others, in one direction or in both.
func (w *world) breakPaths(d *device) {
	w.network.change(func(b *breaks) {
		for other := range w.all {
			if other != d.place && w.dice.chance(60) {
				b.cut[d.place][other] = w.dice.chance(70)
				b.cut[other][d.place] = w.dice.chance(70)
			}
		}
		w.note("the broken paths are %v", b.cut)
	})
}

// interrupt breaks all connections for a time, as a restart of the router does.
func (w *world) interrupt(gap time.Duration) {
	var before breaks
	w.network.change(func(b *breaks) {
		before = *b
		b.brokerDown = true
		for place := range b.unplugged {
			b.unplugged[place] = true
		}
	})
	time.Sleep(gap)
	w.network.change(func(b *breaks) { *b = before })
	w.note("the gap is over")
}

func (w *world) makeNoise(*device) {
	x := noise{lost: w.dice.below(25), late: w.dice.below(20), repeated: w.dice.below(20)}
	w.note("the noise is %+v", x)
	w.network.setNoise(x)
}

func (w *world) repairDevice(d *device) {
	w.network.change(func(b *breaks) { b.unplugged[d.place] = false })
	d.card.set(fastFlush, false)
	w.switchOn(d)
}

func (w *world) repairAll() {
	w.network.repair()
	w.network.setNoise(noise{})
	for _, d := range w.all {
		w.repairDevice(d)
	}
}
