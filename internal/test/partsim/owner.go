package partsim

import (
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// command is a kind of command for Docker or systemd.
type command struct {
	ops    func(h *host, parts []string) []op
	reach  func(s Setup, parts ...string) []string // or nil for only the named parts
	effect effect
	heard  bool
}

type effect uint8

const (
	neither effect = iota
	starts
	stops
	removes
)

var wishes = map[effect]reconcile.Wish{starts: reconcile.WishStart, stops: reconcile.WishStop, removes: reconcile.WishRemove}

const (
	up     = "docker compose up -d"
	create = "docker compose create"
	noDeps = "--no-deps"
	prune  = "docker system prune -af"
	oneOff = "docker compose run --rm --no-deps"
)

var commands = map[string]command{
	up:                       {(*host).composeUp, Setup.withNeeds, starts, false},
	create:                   {(*host).composeCreate, Setup.withNeeds, neither, false},
	prune:                    {(*host).prune, nil, neither, false},
	oneOff:                   {(*host).composeRun, nil, neither, false},
	"docker compose pull":    {(*host).composePull, nil, neither, false},
	"docker compose start":   {(*host).composeStart, Setup.withNeeds, starts, true},
	"docker compose restart": {(*host).dockerRestart, nil, starts, true},
	"docker compose stop":    {(*host).dockerStop, nil, stops, true},
	"docker compose down":    {(*host).composeDown, nil, removes, true},
	"docker start":           {(*host).dockerStart, nil, starts, true},
	"docker restart":         {(*host).dockerRestart, nil, starts, true},
	"docker stop":            {(*host).dockerStop, nil, stops, true},
	"docker rm -f":           {(*host).dockerRemove, nil, removes, true},
	"api start":              {(*host).dockerStart, nil, starts, false},
	"api stop":               {(*host).dockerStop, nil, stops, false},
	"systemctl start":        {(*host).systemctlStart, Setup.withNeeds, starts, true},
	"systemctl restart":      {(*host).systemctlRestart, nil, starts, true},
	"systemctl stop":         {(*host).systemctlStop, Setup.withBound, stops, true},
}

// maxAttempts limits how often the owner repeats a command.
const maxAttempts = 8

// typing is one use of a command.
type typing struct {
	command
	verb  string
	parts []string

	device   *device
	before   []slot
	task     *task
	again    *Exception // the reason for which it must be typed again
	attempts int
	missed   bool // it is a stop that has left no trace
}

// owner types one command after the other.
type owner struct {
	w      *world
	queue  []*typing // the first one is at work
	unseen []*typing // have ended since the last look
}

func (o *owner) ready() bool { return len(o.queue) == 0 && !o.w.home.off && !o.w.home.rebooting }

func (o *owner) enter(step Step) {
	names := slices.DeleteFunc(slices.Clone(step.Args), func(word string) bool { return word == noDeps })
	t := &typing{command: commands[step.Verb], verb: step.Verb, parts: o.w.Setup.inOrder(names)}
	switch {
	case len(t.parts) != len(names): // an unknown name fails the whole command
		return
	case len(t.parts) == 0:
		t.parts = o.w.Setup.names()
	case t.reach != nil && !slices.Contains(step.Args, noDeps):
		t.parts = t.reach(o.w.Setup, t.parts...)
	}
	o.queue = append(o.queue, t)
	o.proceed()
}

func (o *owner) proceed() {
	if len(o.queue) == 0 || o.queue[0].task != nil {
		return
	}
	t := o.queue[0]
	d := o.w.home
	deaf := d.super == nil && t.again != nil
	unusable := d.off || d.dockerDown
	if unusable || deaf {
		o.w.after(stepTime, o.proceed)
		return
	}
	if t.verb == "api stop" && t.again != nil { // the part is down by now
		t.verb = "docker stop"
		t.command = commands[t.verb]
	}
	if t.verb == "systemctl restart" {
		t.parts = d.restarted(t.parts)
	}
	t.device = d
	o.w.judge.begins(t)
	t.again = nil
	t.before = nil
	for _, s := range d.slots {
		t.before = append(t.before, *s)
	}
	heard := o.tell(t)
	ops := t.ops(d.host, t.parts)
	if t.verb == "api stop" {
		stop := ops[0]
		ops[0] = func() error {
			t.missed = !d.slot(t.parts[0]).runs() || d.leaves()
			return stop()
		}
	}
	t.task = o.w.begin(ops, func(err error) {
		if heard.AtWork = false; t.heard {
			d.changed()
		}
		o.finish(t, err)
	})
}

// tell passes a command to the supervisor, if that can hear it.
func (o *owner) tell(t *typing) *reconcile.Command {
	c := &reconcile.Command{Wish: wishes[t.effect], Parts: t.parts, AtWork: true}
	if t.verb == "systemctl restart" {
		c.Parts = o.w.Setup.withNeeds(t.parts...)
	}
	switch s := t.device.super; {
	case s == nil && t.effect != neither:
		if t.verb != up {
			t.again = &unheard
		}
	case t.heard:
		c.Parts = slices.DeleteFunc(slices.Clone(c.Parts), s.deafTo)
		s.commands = append(s.commands, c)
		s.wake()
	}
	return c
}

func (o *owner) finish(t *typing, err error) {
	o.w.trace("ENDED %s %v: %v", t.verb, t.parts, err)
	t.task = nil
	if t.device != o.w.home {
		t.again = &disturbed
	} else if t.collided(err, o.w.judge.typed(t)) {
		t.again = &disturbed
	}
	if t.again == nil || t.attempts == maxAttempts {
		o.queue = o.queue[1:]
		o.unseen = append(o.unseen, t)
	} else {
		t.attempts++
		o.w.judge.use(*t.again)
	}
	o.w.after(stepTime, o.proceed)
}

func (o *owner) seen(d *device) {
	if d == o.w.home && !d.dockerDown {
		o.unseen = nil
	}
}

// blind makes the owner repeat the commands of which a fault may destroy the traces. It may also break the one at work.
func (o *owner) blind(d *device, breaks bool) { o.repeat(d, &unheard, breaks) }

func (o *owner) repeat(d *device, why *Exception, breaks bool) {
	if d != o.w.home {
		return
	}
	if len(o.queue) > 0 && o.queue[0].task != nil {
		t := o.queue[0]
		if t.again = why; breaks || len(o.unseen) > 0 {
			t.task.end(errDropped)
		}
	}
	if d.super != nil && !d.super.woken {
		o.unseen = nil
	}
	for _, t := range o.unseen {
		t.again = why
		o.w.judge.use(*why)
	}
	o.queue = slices.Concat(o.unseen, o.queue)
	o.unseen = nil
	o.w.after(stepTime, o.proceed)
}

// touches reports whether a command for a part has yet to end.
func (o *owner) touches(part string) bool {
	return slices.ContainsFunc(o.queue, func(t *typing) bool { return slices.Contains(o.w.Setup.withNeeds(t.parts...), part) })
}

// removed reports whether a part has been seen with a container on the device, and has none now.
func (t *typing) removed(i int) bool {
	s := t.device.slots[i]
	return s.wasSeen && !s.exists()
}

func (t *typing) startsPart(name string) bool {
	return t.effect == starts && slices.Contains(t.parts, name)
}

// collided reports whether a command has failed only here. A start that the gate has refused counts all the same,
// unless it belongs to a longer command that nobody hears.
func (t *typing) collided(err, plainErr error) bool {
	if errors.Is(err, errRefused) {
		return t.verb == up
	}
	return err != nil && plainErr == nil
}
