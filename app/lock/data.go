package lock

import (
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// DataPrefix and the name of a lock are the key of the Setting that stores its Data.
const DataPrefix = "data/"

// Limits of Data.
const (
	MaxCopies      = 16
	maxDataIDBytes = 64
)

// Data restricts a lock to the devices that have the current copy of its program's folders. The state
// machine refuses every other acquire, so a wrapper that knows nothing of the folders cannot start.
type Data struct {
	ID         string        `cbor:"1,keyasint,omitempty"` // "" if the lock has no data
	Current    []raft.NodeID `cbor:"2,keyasint,omitempty"` // in order
	BeganEmpty bool          `cbor:"3,keyasint,omitempty"`
	Cluster    string        `cbor:"4,keyasint,omitempty"` // ID of the cluster that made the last change
	Revision   raft.Index    `cbor:"5,keyasint,omitempty"` // index of that change
}

// Admits reports whether a device may take the lock with a copy that has this ID.
func (d Data) Admits(device raft.NodeID, id string) bool {
	return d.ID == id && (id == "" || slices.Contains(d.Current, device))
}

func (d *Data) check() error {
	if d == nil || len(d.ID) > maxDataIDBytes || len(d.Cluster) > maxDataIDBytes || len(d.Current) > MaxCopies {
		return fmt.Errorf("%w: data has an ID of up to %d bytes, and up to %d copies", ErrBadCommand, maxDataIDBytes, MaxCopies)
	}
	for i, device := range d.Current {
		if !device.Valid() || (i > 0 && device <= d.Current[i-1]) {
			return fmt.Errorf("%w: the current set must have IDs of devices in order", ErrBadCommand)
		}
	}
	return nil
}

// Data returns the data of a lock.
func (s *State) Data(name string) Data {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.data(name)
}

func (s *State) data(name string) (d Data) {
	if i, ok := findSetting(s.settings, DataPrefix+name); ok {
		_ = wire.Unmarshal(s.settings[i].Value, &d) // storeData has encoded it
		d.Revision = s.settings[i].Version
	}
	return d
}

func (s *State) storeData(name string, d Data, index raft.Index) Outcome {
	next := Setting{Key: DataPrefix + name, Version: d.Revision}
	if d.ID != "" {
		next.Value, _ = wire.Marshal(d) // texts and numbers always encode
	}
	return s.store(next, index)
}

// changeData carries out a command of kindData. The caller holds mu.
func (s *State) changeData(r record, index raft.Index) Outcome {
	var l Lock
	i, there := find(s.locks, r.Name)
	if there {
		l = s.locks[i]
	}
	present := s.data(r.Name)
	next := *r.Data
	alone := slices.Equal(next.Current, []raft.NodeID{r.Device})
	switch {
	case r.Token != 0 && (l.Owner != r.Device || l.Token != r.Token):
		return NotHeld
	case next.Revision != present.Revision:
		return Changed
	case next.ID == "":
	case l.Pin != 0 && (l.Owner != r.Device || !alone):
		return NotFree // a pinned holder goes on without a quorum, and could remove no standby
	case r.Token == 0 && (next.ID == present.ID || !alone):
		return NotHeld
	case r.Token != 0 && ((present.ID != "" && next.ID != present.ID) || !slices.Contains(next.Current, r.Device)):
		return NotHeld
	}
	outcome := s.storeData(r.Name, next, index)
	if outcome == Done && l.Successor != "" && !next.Admits(l.Successor, next.ID) {
		locks := slices.Clone(s.locks)
		locks[i].Successor = ""
		s.set(locks)
	}
	return outcome
}

// confineData makes the owner the only current device, for a pin. It reports false if a person has chosen
// another copy. The caller holds mu.
func (s *State) confineData(l Lock, index raft.Index) bool {
	d := s.data(l.Name)
	if !d.Admits(l.Owner, d.ID) {
		return false
	}
	if d.ID != "" {
		d.Current = []raft.NodeID{l.Owner}
		s.storeData(l.Name, d, index)
	}
	return true
}

// ChangeData encodes the command of Agent.ChangeData.
func ChangeData(held Held, device raft.NodeID, next Data) ([]byte, error) {
	return encode(record{Kind: kindData, Name: held.Name, Token: held.Token, Device: device, Data: &next})
}

// AcquireData is Acquire for a device whose copy of the lock's data has this ID.
func AcquireData(name string, device raft.NodeID, ttl raft.Time, id string, start Start) ([]byte, error) {
	return encode(record{Kind: kindAcquire, Name: name, Device: device, TTL: ttl, DataID: id, Boot: start.Boot, Agent: start.Agent})
}

// ChangeData replaces the Data that has the Revision of next. The owner founds it and changes its set. With
// the token 0, a device makes itself the whole set under a new ID. An empty ID deletes the Data.
func (a *Agent) ChangeData(ctx context.Context, held Held, next Data) error {
	if err := a.propose(ctx, record{Kind: kindData, Name: held.Name, Token: held.Token, Device: a.self, Data: &next}); err != nil {
		return fmt.Errorf("change the current copies of %s: %w", held.Name, err)
	}
	return nil
}

// CheckData returns an error that wraps ErrNotFree unless this device may take a lock with a copy that has
// this ID.
func (a *Agent) CheckData(name, id string) error {
	switch {
	case a.state.Data(name).Admits(a.self, id):
		return nil
	case id == "":
		return fmt.Errorf("lock %s: %w: it needs --data; to end that, type: edgeraft data forget %[1]s", name, ErrNotFree)
	}
	return fmt.Errorf("lock %s: %w: this device lacks the current data", name, ErrNotFree)
}
