package rafttest

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// objectCluster is the cluster's part of each lineage.
const objectCluster = "sim"

// replica is a program with a replicated object, together with the requests that
// the agent serves for it (app/object_watch.go, app/object_checkpoint.go).
type replica struct {
	w    *objectWorld
	id   int
	n    *Node
	name string

	at      object.Position
	born    raft.Index // of at.Lineage
	version int        // in force at the position
	state   ledger

	stream    *objectStream // nil: not connected
	appending bool
	uploads   int // under way
	life      int // counts crashes, which end the uploads
}

// objectStream is one connection of a replica to its node.
type objectStream struct {
	boot    uint64
	version int     // of the program
	read    *ReadOp // nil: not yet requested
	known   int     // number of acknowledgements before the stream was opened
	mark    object.Mark
	current bool
}

// flows reports whether the node has applied what the stream's read requires.
func (s *objectStream) flows() bool {
	return s.read != nil && s.read.Done && s.read.Index <= raft.Index(len(s.read.Node.Applied))
}

func (p *replica) String() string { return fmt.Sprintf("program %d (%s on %v)", p.id, p.name, p.n) }

func (p *replica) isCurrent() bool { return p.stream != nil && p.stream.current }

func (p *replica) planStep() {
	p.w.clock.after(p.w.rng.Between(Tick/2, 3*Tick), func() {
		p.step()
		p.planStep()
	})
}

func (p *replica) step() {
	w := p.w
	if !w.ending && w.rng.Chance(15) {
		p.crash()
	}
	switch s := p.stream; {
	case !p.n.Up() || (s != nil && s.boot != p.n.boot):
		p.stream = nil
	case p.n.paused > w.clock.now:
	case s == nil:
		p.open()
	case s.flows():
		p.receive(s)
		if p.isCurrent() && !p.appending && !w.ending && w.rng.Chance(400) {
			p.append(s.version)
		}
	}
}

// crash ends the program. Some programs have saved their state and position.
func (p *replica) crash() {
	p.stream = nil
	p.life++
	if p.w.rng.Chance(500) {
		p.at = object.Position{}
		p.born = 0
		p.version = 0
		p.state = nil
	}
	p.w.tracef("%v crashes, and keeps %+v", p, p.at)
}

// open starts the newest version of the program. A program with a position may
// also only connect again. It gives up if the stream does not flow in time.
func (p *replica) open() {
	w := p.w
	s := &objectStream{boot: p.n.boot, version: 1 + w.versions[p.name]}
	p.stream = s
	w.After(timeout, func() {
		if !s.flows() {
			p.disconnect(s)
		}
	})
	if p.born != 0 && w.rng.Chance(700) {
		p.follow(s)
		return
	}
	w.change(p.n, "", object.Open(p.name, s.version, p.n.ID), func(a *objectAnswer) {
		if a == nil || a.Outcome != object.Done {
			p.disconnect(s)
			return
		}
		p.follow(s)
	})
}

func (p *replica) disconnect(s *objectStream) {
	if p.stream == s {
		p.stream = nil
	}
}

// follow opens the stream, which begins with a linearizable read.
func (p *replica) follow(s *objectStream) {
	if p.stream != s {
		return
	}
	s.known = len(p.w.judge.acks)
	s.mark = object.Mark{Wanted: true}
	s.read = p.w.Read(p.n.Index)
	if s.read == nil {
		p.disconnect(s)
		return
	}
	if p.born != 0 {
		p.w.stats.Resumed++
	}
}

// receive takes the next event of the stream, or a batch of commands.
func (p *replica) receive(s *objectStream) {
	w := p.w
	o, ok, _ := objectsOf(p.n).objects.Get(p.name)
	if !ok {
		p.stream = nil
		return
	}
	commands, restore := o.After(objectCluster, p.at)
	switch reached := s.mark.Reached(&o, p.at.Number, restore); {
	case restore:
		s.current = false
		p.at = object.Position{Lineage: object.Lineage(objectCluster, o.Born), Number: o.Checkpoint.Number}
		p.born = o.Born
		p.version = o.Checkpoint.Version
		p.state = slices.Clone(o.Checkpoint.Data)
		w.tracef("%v loads the checkpoint at %+v", p, p.at)
		if p.at.Number > 0 {
			w.stats.Loaded++
		}
		w.judge.state(p)
	case reached:
		s.current = true
		w.tracef("%v is current at %+v", p, p.at)
		w.stats.Marks++
		w.judge.current(p, s.known)
	default:
		for _, c := range commands[:min(len(commands), 1+w.rng.Intn(8))] {
			p.apply(c)
		}
	}
}

func (p *replica) apply(c object.Command) {
	w := p.w
	w.judge.applying(p, c)
	p.at.Number = c.Number
	p.version = max(p.version, c.Version)
	p.state = p.state.with(c)
	w.judge.state(p)
	if c.Version > 1 {
		w.stats.Switches++
	}
	if c.Due && p.uploads < 2 && !w.ending {
		w.tracef("%v offers a checkpoint at %+v", p, p.at)
		p.uploads++
		upload := object.NewUpload(p.name, p.born, c.Number, p.n.ID, slices.Clone(p.state))
		p.upload(upload, object.Result{Outcome: object.Busy}, p.life)
	}
}

// upload sends the command that follows the last result, until the upload ends.
func (p *replica) upload(u object.Upload, last object.Result, life int) {
	w := p.w
	command := u.Next(last, 1+len(p.state)/(1+w.rng.Intn(4)))
	if command == nil || life != p.life || w.ending {
		p.uploads--
		return
	}
	w.change(p.n, "", command, func(a *objectAnswer) {
		switch {
		case a == nil:
			p.upload(u, last, life)
		case a.Outcome == object.Differs:
			w.violate("programs have equal states", "the checkpoint of %v is refused as different", p)
		case a.Outcome == object.Busy, a.Outcome == object.Underway:
			w.After(1+w.rng.Intn(20), func() { p.upload(u, a.Result, life) })
		default:
			if a.Outcome == object.Done && last.Outcome != object.Busy {
				w.stats.Stored++
			}
			p.upload(u, a.Result, life)
		}
	})
}

// append sends a new command, so large that checkpoints fall due often.
func (p *replica) append(version int) {
	w := p.w
	w.commands++
	data := make([]byte, commandHeadBytes+w.rng.Intn(4000))
	binary.BigEndian.PutUint32(data, w.commands)
	binary.BigEndian.PutUint32(data[4:], uint32(version))
	p.appending = true
	p.tryAppend(p.n, w.commands, object.Append(p.name, version, data), maxTries)
}

// tryAppend repeats a command with its idempotency key, on any node. Some
// answers get lost on their way to the program.
func (p *replica) tryAppend(n *Node, id uint32, command []byte, tries int) {
	w := p.w
	w.change(n, fmt.Sprint("command ", id), command, func(a *objectAnswer) {
		if (a == nil || w.rng.Chance(100)) && tries > 1 && !w.ending {
			p.tryAppend(w.anyNode(), id, command, tries-1)
			return
		}
		p.appending = false
		switch {
		case a == nil:
		case a.Outcome == object.Done:
			w.tracef("%v: command %d is acknowledged as %d.%d", p, id, a.Born, a.Number)
			w.judge.acknowledged(objectAck{name: p.name, born: a.Born, number: a.Number, id: id})
			w.stats.Acked++
			if a.repeated {
				w.stats.Repeated++
			}
		case a.Outcome == object.WrongVersion && !w.ending:
			p.stream = nil
		}
	})
}
