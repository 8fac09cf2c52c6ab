package app

import (
	"bytes"
	"context"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/object"
)

// objectWatcher streams the history of one object.
type objectWatcher struct {
	*watcher
	at object.Position
}

func (s *Server) followObject(_ context.Context, req *request) (any, error) {
	w := &objectWatcher{watcher: &watcher{server: s, req: req}, at: object.Position{Lineage: req.text("lineage")}}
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
	return nil, w.serve(w.run)
}

func (w *objectWatcher) run(ctx context.Context) error {
	s := w.server
	news := s.watchLeader(ctx)
	tellLost := func() error { return w.sendLine(&api.ObjectEvent{Kind: api.KindNoLeader, Number: w.at.Number}) }
	// Before a leader has confirmed it, this device may have an older state than the caller.
	if err := w.awaitLeader(ctx, news, tellLost); err != nil {
		return err
	}
	cluster, err := s.clusterID(ctx)
	if err != nil {
		return err
	}
	w.applied = s.History.newest()
	mark := object.Mark{Wanted: true}
	for {
		o, ok, changed := s.Objects.State.Get(w.req.name)
		if !ok {
			return s.objectRefusal(w.req.name, object.Absent)
		}
		commands, restore := o.After(cluster, w.at)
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

func (w *objectWatcher) sendCheckpoint(lineage string, c object.Checkpoint) error {
	w.at = object.Position{Lineage: lineage, Number: c.Number}
	for rest, more := c.Data, true; more; {
		piece := rest[:min(batchBytes, len(rest))]
		rest = rest[len(piece):]
		more = len(rest) > 0
		if err := w.send(len(piece), func(out *bytes.Buffer) {
			appendLine(out, &api.ObjectEvent{Kind: api.KindCheckpoint, Number: c.Number, Lineage: lineage, Version: c.Version, Bytes: api.BytesOf(piece), More: more})
		}); err != nil {
			return err
		}
	}
	return nil
}

// sendCommands sends one batch from the beginning of commands.
func (w *objectWatcher) sendCommands(commands []object.Command) error {
	n, size := 0, 0
	for ; n < len(commands) && size < batchBytes; n++ {
		size += eventOverhead + len(commands[n].Data)
	}
	w.at.Number = commands[n-1].Number
	return w.send(size, func(out *bytes.Buffer) {
		for _, c := range commands[:n] {
			e := api.ObjectEvent{Kind: api.KindVersion, Number: c.Number, Version: c.Version, TimeMS: uint64(c.Time), Due: c.Due}
			if c.Version == 0 {
				e.Kind = api.KindCommand
				e.Bytes = api.BytesOf(c.Data)
			}
			appendLine(out, &e)
		}
	})
}
