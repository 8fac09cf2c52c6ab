package object

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// Limits of the format.
const (
	MaxObjects         = 32
	MaxNameBytes       = 64
	MaxVersion         = 1<<16 - 1
	MaxCheckpointBytes = 4 << 20
	// MaxBacklogBytes is how far the commands of an object may outgrow its checkpoint. It keeps an
	// object without a program from taking all room.
	MaxBacklogBytes = 4 << 20
	// minDueBytes keeps the checkpoints of a small state rare.
	minDueBytes = 16 << 10
	// commandOverhead is the memory of a command without its data.
	commandOverhead = 64
)

// trailBytes bounds the covered commands that a device keeps in memory. A program that is a moment behind
// gets those in place of the checkpoint, and so learns the results of its own commands.
const trailBytes = 256 << 10

// Sum is the checksum of a checkpoint.
type Sum [sha256.Size]byte

// Command is one numbered step of an object.
type Command struct {
	Number  uint64
	Time    raft.Time // never decreases within an object
	Version int       // not 0: the command switches to this version, or repeats it, and has no Data
	Due     bool      // a checkpoint is due after it
	Data    []byte
}

func (c *Command) cost() int { return commandOverhead + len(c.Data) }

// Checkpoint is the state of a program after the command Number. Number 0 is the program's first state.
type Checkpoint struct {
	Number  uint64
	Version int // in force at Number
	Data    []byte
	Sum     Sum
}

// Difference records that the program on a device had another state than the stored one.
type Difference struct {
	Device raft.NodeID
	Number uint64
}

// Object is the state of one object at one moment. Callers must not change what it refers to.
type Object struct {
	Name        string
	Born        raft.Index // of the entry that created or restored it
	Encoding    string     // of commands and checkpoints, as the first program named it; may be empty
	Version     int        // in force
	Checkpoint  Checkpoint
	Commands    []Command // after the checkpoint
	Backlog     int       // the cost of Commands, in bytes
	Differences []Difference

	sinceDue int       // the cost of the commands since the last one that was Due
	shift    raft.Time // added to cluster time, modulo 2^64, so that a restore does not turn time back
	trail    []Command // the newest covered commands; not replicated
}

// Number returns the number of the newest command.
func (o *Object) Number() uint64 { return o.Checkpoint.Number + uint64(len(o.Commands)) }

// Bytes returns the size that counts towards kv.MaxStateBytes.
func (o *Object) Bytes() int { return len(o.Checkpoint.Data) + o.Backlog }

// Admits reports whether a program with this encoding may open the object. Its checkpoint would otherwise
// replace a state that it cannot read.
func (o *Object) Admits(encoding string) bool {
	return encoding == "" || o.Encoding == "" || encoding == o.Encoding
}

// BacklogLimit returns the Backlog beyond which commands are refused.
func (o *Object) BacklogLimit() int { return len(o.Checkpoint.Data) + MaxBacklogBytes }

// Lineage names the history within which the numbers of an object count.
func Lineage(cluster string, born raft.Index) string { return fmt.Sprintf("%s.%d", cluster, born) }

// Position is how far a program has come. The zero Position is that of a program that has nothing.
type Position struct {
	Lineage string
	Number  uint64
}

// After returns the next commands for a program at a position. If restore is true, the program needs
// the checkpoint first.
func (o *Object) After(cluster string, p Position) (commands []Command, restore bool) {
	covered := o.Checkpoint.Number
	switch {
	case p.Lineage != Lineage(cluster, o.Born), p.Number > o.Number():
		return nil, true
	case p.Number >= covered:
		return o.Commands[p.Number-covered:], false
	case covered-p.Number <= uint64(len(o.trail)):
		return o.trail[uint64(len(o.trail))-(covered-p.Number):], false
	}
	return nil, true
}

// add numbers a command and appends it.
func (o *Object) add(c Command, now raft.Time) {
	c.Number = o.Number() + 1
	c.Time = now + o.shift
	o.Backlog += c.cost()
	o.sinceDue += c.cost()
	if c.Version != 0 || o.sinceDue >= max(minDueBytes, len(o.Checkpoint.Data)) {
		c.Due = true
		o.sinceDue = 0
	}
	o.Version = max(o.Version, c.Version)
	o.Commands = append(o.Commands, c)
}

// covered returns the commands that a checkpoint at this number replaces.
func (o *Object) covered(number uint64) []Command { return o.Commands[:number-o.Checkpoint.Number] }

func costOf(commands []Command) (bytes int) {
	for i := range commands {
		bytes += commands[i].cost()
	}
	return bytes
}

// compact replaces the checkpoint and the commands up to a later number.
func (o *Object) compact(number uint64, data []byte, sum Sum) {
	covered := o.covered(number)
	version := o.Checkpoint.Version
	for i := range covered {
		version = max(version, covered[i].Version)
	}
	// A program that still differs has said so again since the previous checkpoint.
	o.forget(func(d Difference) bool { return d.Number < o.Checkpoint.Number })
	o.trail = newest(slices.Concat(o.trail, covered), trailBytes)
	o.Backlog -= costOf(covered)
	o.Commands = slices.Clone(o.Commands[len(covered):])
	o.Checkpoint = Checkpoint{Number: number, Version: version, Data: data, Sum: sum}
}

// newest returns a copy of the last commands that fit a size.
func newest(commands []Command, room int) []Command {
	first := len(commands)
	for first > 0 && commands[first-1].cost() <= room {
		first--
		room -= commands[first].cost()
	}
	return slices.Clone(commands[first:])
}

// Differs reports whether the program on a device is known to have another state.
func (o *Object) Differs(device raft.NodeID) bool {
	return slices.ContainsFunc(o.Differences, func(d Difference) bool { return d.Device == device })
}

func (o *Object) differ(d Difference) {
	o.forget(func(old Difference) bool { return old.Device == d.Device })
	if len(o.Differences) < raft.MaxMembers {
		o.Differences = append(o.Differences, d)
	}
}

func (o *Object) forget(outdated func(Difference) bool) {
	o.Differences = slices.DeleteFunc(slices.Clone(o.Differences), outdated)
}

// UnsavedVersionFor returns for how long a version above the first has been in force without a checkpoint,
// in milliseconds. A program stores one as soon as it has converted the state.
func (o *Object) UnsavedVersionFor(now raft.Time) raft.Time {
	if o.Version == 1 || o.Checkpoint.Version == o.Version {
		return 0
	}
	for _, c := range slices.Backward(o.Commands) {
		if c.Version != 0 {
			return raft.Time(max(int64(now+o.shift-c.Time), 0))
		}
	}
	return 0
}
