package app

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/object"
)

// Commands that are opaque bytes cannot carry a fingerprint or a checksum. Their sender has a record instead, which is
// an api.Writer in a hidden key. The record says "running" from before the writer's first command until the agent has
// stored everything that it was handed, so a power cut leaves a trace. The numbers of commands outlast a restore, so
// the records need no lineage.

// maxWriters limits the records of one object, so that one transaction can delete them all.
const maxWriters = 64

// writersPrefix begins the keys of an object's records, and the key of its wish.
func writersPrefix(name string) string { return kv.HiddenPrefix + "writers/" + name + "/" }

func wishKey(name string) string { return writersPrefix(name) + "wanted" }

func (a *objectAPI) writerKey(key heldKey) string {
	return writersPrefix(key.name) + string(a.Objects.Self) + "/" + key.build
}

// wish is what a starting program asks of the running programs: to hand over the outcome of the commands up
// to Number.
type wish struct {
	Number uint64 `json:"number"`
	Whole  bool   `json:"whole,omitempty"`
}

// readHidden decodes the JSON value of a hidden key. It returns the zero value if the key is absent, or if someone has
// overwritten it with other data.
func readHidden[T any](keys *kv.Store, key string) T {
	var value, zero T
	if data, _, found := keys.Get(key); !found || json.Unmarshal(data, &value) != nil {
		return zero
	}
	return value
}

func (a *objectAPI) wanted(name string) wish { return readHidden[wish](a.Store, wishKey(name)) }

func (a *objectAPI) writer(key heldKey) api.Writer {
	return readHidden[api.Writer](a.Store, a.writerKey(key))
}

func (a *objectAPI) writers(name string) []api.Writer {
	all := []api.Writer{}
	for _, item := range a.Store.Present(writersPrefix(name)).Items {
		var w api.Writer
		if json.Unmarshal(item.Value, &w) == nil && w.Build != "" {
			all = append(all, w)
		}
	}
	return all
}

// recordedUpTo returns the number of the newest command whose outcome is stored, either in the checkpoint or as the
// seal of a record.
func (a *objectAPI) recordedUpTo(name string) uint64 {
	writers := a.writers(name)
	o, _, _ := a.Objects.State.Get(name)
	newest := o.Checkpoint.Number
	for _, w := range writers {
		if w.Number <= o.Number() {
			newest = max(newest, w.Number)
		}
	}
	return newest
}

// runningWriter returns the record of a running writer that has handed over state. If state is not a seal, the record
// keeps the seal of the earlier record.
func (a *objectAPI) runningWriter(o *object.Object, state *heldState, earlier api.Writer) api.Writer {
	w := api.Writer{Device: string(a.Objects.Self), Build: state.build, Version: o.Version, Running: true, Number: earlier.Number, Seal: earlier.Seal}
	if state.kind == heldSeal {
		w.Number = state.at.Number
		w.Seal = string(state.data)
	}
	return w
}

// beginWriter stores the record of a running writer. With first, it also deletes the other records and the
// wish, unless their number is beyond the state.
func (a *objectAPI) beginWriter(ctx context.Context, o *object.Object, state *heldState, first bool) error {
	if err := a.awaitTurnToStore(ctx); err != nil {
		return err
	}
	defer release(a.held.storing)
	own := a.writerKey(state.heldKey)
	others := a.Store.Present(writersPrefix(o.Name)).Items
	if !first && len(others) >= maxWriters {
		return fail(http.StatusConflict, api.CodeConflict, "the object %q has %d writers, which is the limit; give first=true", o.Name, maxWriters)
	}
	if !first {
		return a.putHidden(ctx, own, a.runningWriter(o, state, a.writer(state.heldKey)))
	}
	var replaced []string
	for _, item := range others[:min(len(others), kv.MaxSteps-1)] {
		if item.Key != own && readHidden[api.Writer](a.Store, item.Key).Number <= state.at.Number {
			replaced = append(replaced, item.Key)
		}
	}
	return a.putHidden(ctx, own, a.runningWriter(o, state, api.Writer{}), replaced...)
}

// storeSeal stores a seal in the writer's record, unless an outcome that is as new is stored already.
func (a *objectAPI) storeSeal(ctx context.Context, o *object.Object, state *heldState, ends bool) error {
	if a.recordedUpTo(o.Name) >= state.at.Number {
		return nil
	}
	w := a.runningWriter(o, state, api.Writer{})
	w.Running = !ends
	return a.putHidden(ctx, a.writerKey(state.heldKey), w)
}

// endWriter marks the record of a writer as ended. It deletes the record if the checkpoint covers the record's seal.
func (a *objectAPI) endWriter(ctx context.Context, key heldKey) error {
	w := a.writer(key)
	if !w.Running {
		return nil
	}
	if o, _, _ := a.Objects.State.Get(key.name); w.Number <= o.Checkpoint.Number {
		return a.changeHidden(ctx, kv.Operation{Kind: kv.OpDelete, Key: a.writerKey(key)})
	}
	w.Running = false
	return a.putHidden(ctx, a.writerKey(key), w)
}

// putHidden stores a value as JSON, and deletes other keys in the same step.
func (a *objectAPI) putHidden(ctx context.Context, key string, value any, replaced ...string) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", key, err)
	}
	steps := []kv.Operation{{Kind: kv.OpPut, Key: key, Value: data}}
	for _, other := range replaced {
		steps = append(steps, kv.Operation{Kind: kv.OpDelete, Key: other})
	}
	return a.changeHidden(ctx, steps...)
}

func (a *objectAPI) changeHidden(ctx context.Context, steps ...kv.Operation) error {
	command, err := kv.Txn(kv.Transaction{Then: steps})
	if err != nil {
		return fmt.Errorf("encode the change of %s: %w", steps[0].Key, err)
	}
	applied, err := a.cluster.submitOwn(ctx, command)
	if err != nil {
		return err
	}
	result, err := kv.ParseResult(applied.Data)
	if err != nil {
		return err
	}
	if result.Outcome == kv.StateFull {
		return a.refusal("", object.StateFull)
	}
	return nil
}
