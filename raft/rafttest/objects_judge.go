package rafttest

import (
	"encoding/binary"
	"hash/crc64"

	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// commandHeadBytes is the part of a replica's command that has a meaning: its ID,
// and the version that it is for.
const commandHeadBytes = 8

// ledger is the state of a replica: the ID and the time of each applied command.
// A switch of the version has the ID 0.
type ledger []byte

const ledgerLineBytes = 12

func commandID(c object.Command) uint32 {
	if c.Version != 0 {
		return 0
	}
	return binary.BigEndian.Uint32(c.Data)
}

func (l ledger) with(c object.Command) ledger {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(l, commandID(c)), uint64(c.Time))
}

// line returns the command with a number, or zeros if there is none.
func (l ledger) line(number uint64) (id uint32, at raft.Time) {
	if number == 0 || number*ledgerLineBytes > uint64(len(l)) {
		return 0, 0
	}
	line := l[(number-1)*ledgerLineBytes:]
	return binary.BigEndian.Uint32(line), raft.Time(binary.BigEndian.Uint64(line[4:]))
}

// objectAck is an acknowledged command. With the ID 0 it is an acknowledged restore
// or delete, which ended all lineages that began before born.
type objectAck struct {
	name   string
	born   raft.Index
	number uint64
	id     uint32
}

// objectPoint is a position in one object. A restore gives all objects the same lineage.
type objectPoint struct {
	name string
	at   object.Position
}

// objectJudge checks the invariants of replicated objects, from what programs see.
type objectJudge struct {
	c       *Cluster
	states  map[objectPoint]uint64 // checksums
	numbers map[uint32]uint64      // by the ID of a command; a restore keeps them
	acks    []objectAck            // oldest first
}

func newObjectJudge(c *Cluster) *objectJudge {
	return &objectJudge{c: c, states: map[objectPoint]uint64{}, numbers: map[uint32]uint64{}}
}

// state compares a program with all others that were at its position.
func (j *objectJudge) state(p *replica) {
	point := objectPoint{p.name, p.at}
	sum := crc64.Checksum(p.state, crcTable)
	if known, ok := j.states[point]; ok && known != sum {
		j.c.violate("programs have equal states", "%v differs from another one at %+v", p, p.at)
	}
	j.states[point] = sum
}

// applying checks the next command of a program.
func (j *objectJudge) applying(p *replica, c object.Command) {
	if c.Number != p.at.Number+1 {
		j.c.violate("commands have no gaps", "%v gets number %d at %+v", p, c.Number, p.at)
	}
	if _, before := p.state.line(p.at.Number); c.Time < before {
		j.c.violate("the time of an object never decreases", "%v gets %d after %d at %+v", p, c.Time, before, p.at)
	}
	if c.Version != 0 {
		return
	}
	if version := int(binary.BigEndian.Uint32(c.Data[4:])); version != p.version {
		j.c.violate("a command meets its version", "%v has version %d at %+v, and gets a command for %d", p, p.version, p.at, version)
	}
	j.numbered(commandID(c), c.Number)
}

func (j *objectJudge) numbered(id uint32, number uint64) {
	if known, ok := j.numbers[id]; ok && known != number {
		j.c.violate("a command is applied once", "command %d has the numbers %d and %d", id, known, number)
	}
	j.numbers[id] = number
}

func (j *objectJudge) acknowledged(a objectAck) {
	j.numbered(a.id, a.number)
	j.acks = append(j.acks, a)
}

// replaced notes an acknowledged restore or delete.
func (j *objectJudge) replaced(name string, at raft.Index) {
	j.acks = append(j.acks, objectAck{name: name, born: at})
}

// current checks the mark of a stream that was opened after known acknowledgements.
func (j *objectJudge) current(p *replica, known int) {
	for _, a := range j.acks[:known] {
		if a.name != p.name || a.born < p.born {
			continue
		}
		if id, _ := p.state.line(a.number); a.born > p.born || id != a.id {
			j.c.violate("current is current", "%v is at %+v, without %+v", p, p.at, a)
		}
	}
}
