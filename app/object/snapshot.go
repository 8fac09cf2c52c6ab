package object

import (
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// A snapshot has format, snapshotVersion, the number of objects, the objects, the number of staged
// checkpoints (0 or 1), that checkpoint, and the inner App's snapshot. Object.append and staged.append have
// the order of the fields. Numbers are uvarints, and texts have their length in front.
const snapshotVersion = 1

// ErrBadSnapshot means that the bytes are not a snapshot that this version can read.
var ErrBadSnapshot = errors.New("not a snapshot of replicated objects")

// Snapshot returns the whole state as bytes.
func (a *App) Snapshot() []byte { return slices.Concat(a.SnapshotHead(), a.inner.Snapshot()) }

// SnapshotHead returns the part of a Snapshot that precedes the inner App's.
func (a *App) SnapshotHead() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.objects) == 0 {
		return nil
	}
	b := append(make([]byte, 0, a.bytes()), format, snapshotVersion, byte(len(a.objects)))
	for _, o := range a.list() {
		b = o.append(b)
	}
	if a.staged == nil {
		return append(b, 0)
	}
	return a.staged.append(append(b, 1))
}

func (o *Object) append(b []byte) []byte {
	b = appendText(appendText(b, o.Name), o.Encoding)
	b = appendNumbers(b, uint64(o.Born), uint64(o.sinceDue), uint64(o.shift), o.Checkpoint.Number, uint64(o.Checkpoint.Version))
	b = appendText(b, o.Checkpoint.Data)
	b = appendNumbers(b, uint64(len(o.Commands)))
	for _, c := range o.Commands {
		var due uint64
		if c.Due {
			due = 1
		}
		b = appendText(appendNumbers(b, uint64(c.Time), uint64(c.Version), due), c.Data)
	}
	b = appendNumbers(b, uint64(len(o.Differences)))
	for _, d := range o.Differences {
		b = appendNumbers(appendText(b, d.Device), d.Number)
	}
	return b
}

func readObject(in *wire.Reader) *Object {
	o := &Object{Name: string(in.Take(in.Size(MaxNameBytes)))}
	o.Encoding = string(in.Take(in.Size(MaxNameBytes)))
	o.Born = raft.Index(in.Number())
	o.sinceDue = in.Size(kv.MaxStateBytes)
	o.shift = raft.Time(in.Number())
	o.Checkpoint = Checkpoint{Number: in.Number(), Version: in.Size(MaxVersion), Data: slices.Clone(in.Take(in.Size(MaxCheckpointBytes)))}
	o.Checkpoint.Sum = sha256.Sum256(o.Checkpoint.Data)
	o.Version = o.Checkpoint.Version
	for n := in.Size(kv.MaxStateBytes / commandOverhead); n > 0 && !in.Failed; n-- {
		c := Command{Number: o.Number() + 1, Time: raft.Time(in.Number()), Version: in.Size(MaxVersion), Due: in.Size(1) == 1}
		c.Data = slices.Clone(in.Take(in.Size(len(in.Rest))))
		o.Commands = append(o.Commands, c)
		o.Backlog += c.cost()
		o.Version = max(o.Version, c.Version)
	}
	for range in.Size(raft.MaxMembers) {
		o.Differences = append(o.Differences, Difference{raft.NodeID(in.Take(in.Size(raft.NodeIDLen))), in.Number()})
	}
	return o
}

func (s *staged) append(b []byte) []byte {
	b = appendNumbers(appendText(b, s.name), s.number, uint64(s.size), uint64(s.touched))
	return appendText(append(b, s.sum[:]...), s.data)
}

func readStaged(in *wire.Reader) *staged {
	s := &staged{name: string(in.Take(in.Size(MaxNameBytes))), number: in.Number(), size: in.Size(MaxCheckpointBytes), touched: raft.Time(in.Number())}
	copy(s.sum[:], in.Take(len(s.sum)))
	s.data = slices.Clone(in.Take(in.Size(s.size)))
	return s
}

// split decodes the part of a snapshot that belongs to this package, and returns the inner App's.
func split(data []byte) (objects map[string]*Object, s *staged, inner []byte, err error) {
	objects = map[string]*Object{}
	if len(data) == 0 || data[0] != format {
		return objects, nil, data, nil
	}
	in := wire.Reader{Rest: data[1:]}
	if in.Byte() != snapshotVersion {
		return nil, nil, nil, errors.Join(ErrBadSnapshot, wire.ErrVersion)
	}
	for range in.Size(limitAt(lock.KnownLevel())) {
		o := readObject(&in)
		objects[o.Name] = o
	}
	if in.Size(1) == 1 {
		s = readStaged(&in)
		if o := objects[s.name]; o == nil || s.number <= o.Checkpoint.Number || s.number > o.Number() {
			in.Fail()
		}
	}
	if in.Failed {
		return nil, nil, nil, ErrBadSnapshot
	}
	return objects, s, in.Rest, nil
}

// Restore replaces the whole state by the state in a Snapshot. After an error the state is unchanged.
func (a *App) Restore(data []byte) error {
	objects, staged, inner, err := split(data)
	if err != nil {
		return err
	}
	if err := a.inner.Restore(inner); err != nil {
		return err
	}
	a.replace(objects, staged)
	return nil
}

// Adopt replaces the whole state by the state in a backup. Each object begins a new lineage, because its
// numbers will be used again for other commands.
func (a *App) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	objects, _, inner, err := split(data)
	if err != nil {
		return err
	}
	if err := a.inner.Adopt(inner, taken, e); err != nil {
		return err
	}
	for _, o := range objects {
		o.Born = e.Index
		o.shift += taken - e.Time
		o.Differences = nil
	}
	a.replace(objects, nil)
	return nil
}

func (a *App) replace(objects map[string]*Object, s *staged) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.objects = objects
	a.staged = s
	a.publish()
}
