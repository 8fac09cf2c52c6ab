package kv

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	// MaxRecentBytes bounds the opaque commands that a Store keeps. Beyond it the oldest ones are dropped, each
	// batch as a whole, but never those of the newest entry.
	MaxRecentBytes = 1 << 20
	// recentOverhead is the memory of a command in addition to its bytes.
	recentOverhead = 48
)

// recent has the newest opaque commands, for programs that were away. No result depends on them, and they do not
// count for MaxStateBytes. So it does no harm that a device lacks those before a snapshot of version 1.
type recent struct {
	commands []recentCommand // by index
	bytes    int
	floor    raft.Index // no command from this index on is missing
}

type recentCommand struct {
	index raft.Index
	term  raft.Term
	data  []byte
}

// note adds the commands of an entry, and returns their events.
func (r *recent) note(e raft.Entry, commands ...[]byte) []Event {
	events := make([]Event, len(commands))
	for i, data := range commands {
		r.add(recentCommand{e.Index, e.Term, data})
		events[i] = Event{Kind: EventCommand, Value: data}
	}
	return events
}

func (r *recent) add(c recentCommand) {
	c.data = slices.Clone(c.data) // it may be a small part of a large message or snapshot
	r.commands = append(r.commands, c)
	r.bytes += recentOverhead + len(c.data)
	for r.commands[0].index < c.index && (r.bytes > MaxRecentBytes || r.commands[0].index < r.floor) {
		r.floor = r.commands[0].index + 1
		r.bytes -= recentOverhead + len(r.commands[0].data)
		r.commands[0] = recentCommand{}
		r.commands = r.commands[1:]
	}
}

// append encodes the floor and the number of commands, and then the index, term, length and bytes of each.
func (r *recent) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.floor))
	b = binary.AppendUvarint(b, uint64(len(r.commands)))
	for _, c := range r.commands {
		b = binary.AppendUvarint(b, uint64(c.index))
		b = binary.AppendUvarint(b, uint64(c.term))
		b = binary.AppendUvarint(b, uint64(len(c.data)))
		b = append(b, c.data...)
	}
	return b
}

func readRecent(in *wire.Reader) recent {
	r := recent{floor: raft.Index(in.Number())}
	for range in.Size(MaxRecentBytes / recentOverhead) {
		r.add(recentCommand{raft.Index(in.Number()), raft.Term(in.Number()), in.Take(in.Size(len(in.Rest)))})
	}
	return r
}

// last returns the index of the newest command, or a later one if that command is not kept.
func (r *recent) last() raft.Index {
	if len(r.commands) == 0 {
		return max(r.floor, 1) - 1
	}
	return r.commands[len(r.commands)-1].index
}

// Commands is a part of the newest opaque commands.
type Commands struct {
	Changes []Change
	Bytes   int
	Next    raft.Index // the index to read next
	Floor   raft.Index // commands before this index may have been dropped
}

// Commands returns the opaque commands from an index on and before the index end, up to the entry that reaches maxBytes.
func (s *Store) Commands(from, end raft.Index, maxBytes int) Commands {
	s.mu.RLock()
	defer s.mu.RUnlock()
	found := Commands{Next: max(from, min(s.applied+1, end)), Floor: s.recent.floor}
	first, _ := slices.BinarySearchFunc(s.recent.commands, from, func(c recentCommand, i raft.Index) int { return cmp.Compare(c.index, i) })
	for _, c := range s.recent.commands[first:] {
		if c.index >= end {
			break
		}
		if n := len(found.Changes); n == 0 || found.Changes[n-1].Index != c.index {
			if found.Bytes >= maxBytes {
				found.Next = c.index
				break
			}
			found.Changes = append(found.Changes, Change{Index: c.index, Term: c.term})
		}
		found.Bytes += recentOverhead + len(c.data)
		change := &found.Changes[len(found.Changes)-1]
		change.Events = append(change.Events, Event{Kind: EventCommand, Value: c.data})
	}
	return found
}
