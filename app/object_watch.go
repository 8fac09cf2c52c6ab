package app

import (
	"context"
	"encoding/hex"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/object"
)

// checkpointLine is the number of bytes of a checkpoint in one line.
const checkpointLine = 64 << 10

// objectWatcher streams the checkpoint and the commands of one object.
type objectWatcher struct {
	*watcher
	objects *objectAPI
	// at is the position up to which the caller has the object.
	at object.Position
	// stale means that the stream starts without the confirmation of a leader.
	stale bool
	// stored means that the caller understands lines of kind stored.
	stored bool
	// told is the number of the newest checkpoint that the caller knows of.
	told uint64
	// build is the caller's build. Only a caller that names its build gets lines of kind wanted.
	build string
	// asked is what the last line of kind wanted has said.
	asked wish
}

func (a *objectAPI) follow(ctx context.Context, req *request) (any, error) {
	w := &objectWatcher{watcher: &watcher{req: req}, objects: a, at: object.Position{Lineage: req.text("lineage")}}
	w.stored = req.flag("stored")
	if _, given := req.query["build"]; given {
		w.build = req.build()
	}
	var given bool
	w.at.Number, given = req.uint("after")
	switch {
	case req.invalid != nil:
		return nil, req.invalid
	case given != (w.at.Lineage != ""):
		return nil, badRequest("after and lineage go together; leave both out to begin with the checkpoint")
	case req.wantsSSE():
		return nil, badRequest("this call sends lines of JSON, and no server-sent events")
	}
	if c := req.query["consistency"]; c != "" && c != "linearizable" {
		if err := a.cluster.prepareRead(ctx, req); err != nil {
			return nil, err
		}
		w.stale = true
	}
	// The end of a stream is how the agent learns that a program has ended.
	key := heldKey{req.name, w.build}
	a.held.enter(key)
	defer func() { a.held.leave(key, time.Now()) }()
	return nil, w.serve(w.run)
}

func (w *objectWatcher) run(ctx context.Context) error {
	a := w.objects
	news := a.cluster.watchLeader(ctx)
	tellLost := func() error { return w.sendLine(&api.ObjectEvent{Kind: api.KindNoLeader, Number: w.at.Number}) }
	// The stream waits for a leader, because this device may have an older state than the caller until then.
	if !w.stale {
		if err := w.awaitLeader(ctx, news, tellLost); err != nil {
			return err
		}
	}
	cluster, err := a.cluster.id(ctx)
	if err != nil {
		return err
	}
	w.applied = a.History.newest()
	mark := object.Mark{Wanted: !w.stale}
	staleMark := object.Mark{Wanted: w.stale}
	for {
		if err := w.awaitSlowReader(ctx); err != nil {
			return err
		}
		o, ok, changed := a.Objects.State.Get(w.req.name)
		if !ok {
			return a.refusal(w.req.name, object.Absent)
		}
		commands, restore := o.After(cluster, w.at)
		if staleMark.Reached(&o, w.at.Number, restore) {
			if err := w.sendLine(&api.ObjectEvent{Kind: api.KindProgress, Number: w.at.Number}); err != nil {
				return err
			}
		}
		if w.stored && !restore && w.told < o.Checkpoint.Number && o.Checkpoint.Number <= w.at.Number {
			if err := w.sendStored(o.Checkpoint); err != nil {
				return err
			}
		}
		if err := w.sendWanted(&o); err != nil {
			return err
		}
		// After each send the loop goes on at once, because more may be waiting.
		switch reached := mark.Reached(&o, w.at.Number, restore); {
		case restore:
			err = w.sendCheckpoint(object.Lineage(cluster, o.Born), o.Checkpoint)
			changed = always
		case reached:
			err = w.sendLine(&api.ObjectEvent{Kind: api.KindCurrent, Number: w.at.Number})
			changed = always
		case len(commands) > 0:
			err = w.sendCommands(commands)
			changed = always
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case n := <-news:
			mark = object.Mark{Wanted: n.confirmed}
			if err = n.err; err == nil && !n.confirmed {
				err = tellLost()
			}
			if err != nil {
				return err
			}
		}
	}
}

func (w *objectWatcher) sendStored(c object.Checkpoint) error {
	w.told = c.Number
	return w.sendLine(&api.ObjectEvent{Kind: api.KindStored, Number: c.Number, SHA256: hex.EncodeToString(c.Sum[:])})
}

func (w *objectWatcher) sendWanted(o *object.Object) error {
	if w.build == "" {
		return nil
	}
	wanted := w.objects.wanted(o.Name)
	if wanted == w.asked || wanted.Number <= o.Checkpoint.Number {
		return nil
	}
	w.asked = wanted
	return w.sendLine(&api.ObjectEvent{Kind: api.KindWanted, Number: wanted.Number, Due: wanted.Whole})
}

func (w *objectWatcher) sendCheckpoint(lineage string, c object.Checkpoint) error {
	w.told = c.Number
	w.at = object.Position{Lineage: lineage, Number: c.Number}
	head := api.ObjectEvent{Kind: api.KindCheckpoint, Number: c.Number, Lineage: lineage, Version: c.Version}
	size := len(c.Data)
	room := w.req.budget.checkpoints.tryTake(w.req.caller(), size)
	defer room.free()
	data := w.checkpointData(c, room)
	for sent := 0; sent == 0 || sent < size; sent += checkpointLine {
		end := min(sent+checkpointLine, size)
		err := w.send(end-sent, func(out *output) error {
			whole, err := data()
			if err != nil {
				return err
			}
			line := head
			line.Bytes = api.BytesOf(whole[sent:end])
			line.More = end < size
			return out.line(&line)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkpointData returns a function that gives the data of c. Without a claim on room, the function must not keep the
// data in memory. It then looks the data up each time, and fails once the checkpoint is replaced.
func (w *objectWatcher) checkpointData(c object.Checkpoint, room *claim) func() ([]byte, error) {
	if data := c.Data; room != nil || len(data) == 0 {
		return func() ([]byte, error) { return data, nil }
	}
	sum := c.Sum
	return func() ([]byte, error) {
		o, _, _ := w.objects.Objects.State.Get(w.req.name)
		if o.Checkpoint.Sum != sum {
			return nil, tooMany("the checkpoint was replaced before it was sent; follow the object again")
		}
		return o.Checkpoint.Data, nil
	}
}

// sendCommands sends the first commands, up to about batchBytes.
func (w *objectWatcher) sendCommands(commands []object.Command) error {
	n := 0
	size := 0
	for ; n < len(commands) && size < batchBytes; n++ {
		size += eventOverhead + len(commands[n].Data)
	}
	w.at.Number = commands[n-1].Number
	// The slice is copied, so that a slow caller does not keep the other commands in memory.
	part := slices.Clone(commands[:n])
	return w.send(size, func(out *output) error {
		for _, c := range part {
			e := api.ObjectEvent{Kind: api.KindVersion, Number: c.Number, Version: c.Version, TimeMS: uint64(c.Time), Due: c.Due}
			if c.Version == 0 {
				e.Kind = api.KindCommand
				e.Bytes = api.BytesOf(c.Data)
			}
			if err := out.line(&e); err != nil {
				return err
			}
		}
		return nil
	})
}
