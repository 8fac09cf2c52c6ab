package object

import (
	"maps"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// App is a state machine with objects and an inner App, which gets all other commands. Apply, Restore
// and Adopt are for one goroutine. Any goroutine may call the other methods.
type App struct {
	inner lock.Inner
	keys  *kv.Store // shares kv.MaxStateBytes with the objects

	mu      sync.Mutex
	objects map[string]*Object
	staged  *staged       // nil: no checkpoint is being sent
	changed chan struct{} // closed with the next change; nil while nobody waits
}

// New returns an App without objects. keys is the store within inner.
func New(inner lock.Inner, keys *kv.Store) *App {
	return &App{inner: inner, keys: keys, objects: map[string]*Object{}}
}

// Get returns an object, and a channel that is closed when any object changes afterwards.
func (a *App) Get(name string) (o Object, ok bool, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	if found := a.objects[name]; found != nil {
		return *found, true, a.changed
	}
	return Object{}, false, a.changed
}

// List returns all objects in the order of their names.
func (a *App) List() []Object {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.list()
}

func (a *App) list() (all []Object) {
	for _, name := range slices.Sorted(maps.Keys(a.objects)) {
		all = append(all, *a.objects[name])
	}
	return all
}

// Due returns the time of the inner App.
func (a *App) Due() raft.Time { return a.inner.Due() }

// Apply takes the next committed entry. For a command of this package it returns an encoded Result.
func (a *App) Apply(e raft.Entry) []byte {
	if e.Kind != raft.EntryCommand || !isCommand(e.Data) {
		return a.applyInner(e)
	}
	result := Result{Outcome: Malformed}
	if r, ok := decode(e.Data); ok {
		a.mu.Lock()
		result = a.apply(r, e)
		a.makeRoom(r.kind == kindAppend && result.Outcome == StateFull, e.Time)
		a.publish()
		a.mu.Unlock()
	}
	e.Kind = raft.EntryNoOp
	e.Data = nil
	a.inner.Apply(e)
	return result.encode()
}

// applyInner applies an entry of the inner App, whose keys may take the room of the objects.
func (a *App) applyInner(e raft.Entry) []byte {
	result := a.inner.Apply(e)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.makeRoom(false, e.Time) {
		a.publish()
	}
	return result
}

// publish passes a change on to the readers and to the limit of the keys. The caller holds mu.
func (a *App) publish() {
	a.keys.Reserve(a.bytes())
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
}

func (a *App) bytes() (total int) {
	for _, o := range a.objects {
		total += o.Bytes()
	}
	return total
}

// room returns how many more bytes the state may have. Checkpoints can make it negative.
func (a *App) room() int { return kv.MaxStateBytes - a.keys.Stats().Bytes - a.bytes() }

func (a *App) apply(r record, e raft.Entry) Result {
	o := a.objects[r.name]
	switch {
	case r.kind == kindOpen:
		return a.open(o, r, e)
	case o == nil, r.hasSum() && r.born != o.Born:
		return Result{Outcome: Absent}
	case r.kind == kindAppend:
		return a.append(o, r, e.Time)
	case r.kind == kindOffer:
		return a.offer(o, r, e.Time)
	case r.kind == kindPiece:
		return a.piece(o, r, e.Time)
	}
	delete(a.objects, r.name)
	if a.staged != nil && a.staged.name == r.name {
		a.staged = nil
	}
	return Result{}
}

// open needs no room, because a new version is the way out for a program that stores no checkpoint.
func (a *App) open(o *Object, r record, e raft.Entry) Result {
	if o == nil {
		if len(a.objects) >= a.Limit() {
			return Result{Outcome: TooMany}
		}
		o = &Object{Name: r.name, Born: e.Index, Encoding: string(r.data)}
		a.objects[r.name] = o
	}
	if !o.Admits(string(r.data)) {
		return Result{Outcome: WrongEncoding}
	}
	if r.version < o.Version {
		return Result{Outcome: WrongVersion}
	}
	if r.version > o.Version {
		o.add(Command{Version: r.version}, e.Time)
	}
	// A program that starts takes the stored checkpoint.
	o.forget(func(d Difference) bool { return d.Device == r.device })
	return Result{Born: o.Born, Number: o.Number()}
}

func (a *App) append(o *Object, r record, now raft.Time) Result {
	c := Command{Data: r.data}
	switch {
	case r.version != 0 && r.version != o.Version:
		return Result{Outcome: WrongVersion}
	case a.needsNoRoom(o, c):
	case o.Backlog+c.cost() > o.BacklogLimit():
		return Result{Outcome: BacklogFull}
	case c.cost() > a.room():
		return Result{Outcome: StateFull}
	}
	c.Data = slices.Clone(c.Data) // the entry may be a small part of a large message
	o.add(c, now)
	return Result{Born: o.Born, Number: o.Number()}
}
