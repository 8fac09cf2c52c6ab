package kv

import (
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// Apply applies the next committed entry of any kind, in order of index. It returns a Result in
// JSON for an operation on keys and for a malformed command, and nil for every other entry. Apply
// never fails.
func (s *Store) Apply(e raft.Entry) []byte {
	change := Change{Index: e.Index, Term: e.Term}
	var result []byte
	s.mu.Lock()
	s.applied = e.Index
	change.Events = s.expireBefore(e.Time)
	change.Events = append(change.Events, s.expireEphemeral()...)
	if e.Kind == raft.EntryCommand && len(e.Data) > 0 {
		var events []Event
		events, result = s.applyCommand(e)
		change.Events = append(change.Events, events...)
	}
	s.noteInTrail(change)
	s.mu.Unlock()
	s.observe(change)
	return result
}

// applyCommand applies a command. The caller holds mu.
func (s *Store) applyCommand(e raft.Entry) ([]Event, []byte) {
	if batch := decodeBatch(e.Data); batch != nil && s.knowsBatches() {
		return s.recent.note(e, batch...), nil
	}
	fence, command := cutFence(e.Data)
	opaque, t, ok := decode(command)
	switch {
	case !ok, fence != nil && !s.knowsFences():
		// The command is committed, so every device must treat it alike. Every device ignores it.
		return nil, Result{Outcome: Malformed}.json()
	case fence != nil && !s.locks.Holds(fence.Lock, fence.Token):
		return nil, Result{Outcome: LockLost}.json()
	case opaque != nil:
		return s.recent.note(e, opaque), nil
	}
	events, result := s.applyTxn(&t, e, fence.binds())
	return events, result.json()
}

func (s *Store) applyTxn(t *Transaction, e raft.Entry, lock raft.Index) ([]Event, Result) {
	ops, result := t.Then, Result{Outcome: Done}
	for _, c := range t.Compare {
		if index := uint64(s.items[c.Key].index); index != c.Index {
			ops, result = t.Else, Result{Outcome: CompareFailed, Index: index}
			break
		}
	}
	if !s.fits(ops, lock) {
		return nil, Result{Outcome: StateFull}
	}
	events := s.perform(ops, e, lock)
	if result.Outcome == Done && len(events) == 0 && len(ops) > 0 {
		result.Outcome = Absent
	}
	return events, result
}

// fits reports whether the state stays below MaxStateBytes after ops. Operations that do not
// enlarge the state always fit. The keys of the agents may have agentBytes more.
func (s *Store) fits(ops []Operation, lock raft.Index) bool {
	limit := MaxStateBytes + agentBytes
	after := make(map[string]int, len(ops)) // the size of each key after all operations
	for i := range ops {
		after[ops[i].Key] = 0
		if !strings.HasPrefix(ops[i].Key, agentKeys) {
			limit = MaxStateBytes - s.reserved
		}
		if ops[i].Kind == OpPut {
			after[ops[i].Key] = cost(ops[i].Key, ops[i].Value, ops[i].TTL != 0 || s.lockAfter(&ops[i], lock) != 0)
		}
	}
	total := s.bytes
	for key, n := range after {
		total += n
		if it, there := s.items[key]; there {
			total -= it.cost(key)
		}
	}
	return total <= limit || total <= s.bytes
}

// perform applies ops in order and returns the changes. Removing an absent key changes nothing.
func (s *Store) perform(ops []Operation, e raft.Entry, lock raft.Index) []Event {
	events := make([]Event, 0, len(ops))
	for i := range ops {
		op := &ops[i]
		switch _, there := s.items[op.Key]; {
		case op.Kind == OpPut:
			s.set(op.Key, item{value: op.Value, index: e.Index, deadline: deadlineOf(e.Time, op.TTL), lock: s.lockAfter(op, lock)})
			events = append(events, Event{Kind: EventPut, Key: op.Key, Value: op.Value})
		case there:
			s.remove(op.Key)
			events = append(events, Event{Kind: EventDelete, Key: op.Key})
		}
	}
	return events
}

// set stores a new or changed key, and returns its earlier value.
func (s *Store) set(key string, it item) []byte {
	old, there := s.items[key]
	if there {
		s.past.keep(version{old, key, s.applied})
		s.bytes -= old.cost(key)
		s.deadlines.remove(old.deadline, key)
		s.ephemeral.remove(old.lock, key)
	} else {
		s.order.insert(key)
	}
	s.items[key] = it
	s.bytes += it.cost(key)
	s.deadlines.insert(it.deadline, key)
	s.ephemeral.insert(it.lock, key)
	return old.value
}

// remove deletes an existing key, and returns its value.
func (s *Store) remove(key string) []byte {
	old := s.items[key]
	s.past.keep(version{old, key, s.applied})
	s.bytes -= old.cost(key)
	s.deadlines.remove(old.deadline, key)
	s.ephemeral.remove(old.lock, key)
	s.order.remove(key)
	delete(s.items, key)
	return old.value
}
