package agentsim

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/kv/kvtest"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// The search for a linearization takes time exponential in the changes with an unknown outcome. So the programs move
// on to fresh keys after some changes, and sooner after unknown ones.
const (
	changesPerPrefix = 120
	unknownCounts    = 10
)

// keysJudge records the calls on keys, and the watches of them.
type keysJudge struct {
	kvtest.History
	changes atomic.Int64
}

// present returns the keys that are in use, and their prefix.
func (j *keysJudge) present() (prefix string, keys []string) {
	prefix = fmt.Sprintf("keys/%d/", j.changes.Load()/changesPerPrefix)
	return prefix, []string{prefix + "x", prefix + "y", prefix + "z"}
}

func (p *program) anyKey() string {
	_, keys := p.w.keys.present()
	return oneOf(p.dice, keys...)
}

func (p *program) readKey() { p.get(p.anyKey()) }

func (p *program) get(key string) (out kvtest.Output, ok bool) {
	call := p.w.keys.Call()
	err := p.call("gets "+key, func(ctx context.Context) (any, error) {
		got, err := p.client.Get(ctx, key, client.GetOptions{})
		out = kvtest.Output{Value: string(got.Value), Index: got.Index}
		return out, err
	})
	if err != nil && client.Code(err) != api.CodeNotFound {
		return out, false
	}
	p.w.keys.Return(p.id, call, kvtest.Input{Kind: kvtest.Get, Key: key}, out)
	return out, true
}

func (p *program) changeKey() {
	judge := &p.w.keys
	in := kvtest.Input{Kind: oneOf(p.dice, kvtest.Put, kvtest.Put, kvtest.Swap, kvtest.Delete), Key: p.anyKey()}
	if number := judge.changes.Add(1); in.Kind != kvtest.Delete {
		in.Value = fmt.Sprint("v", number)
	}
	if in.Kind == kvtest.Swap {
		seen, ok := p.get(in.Key)
		if !ok {
			return
		}
		in.Index = seen.Index
	}
	var out kvtest.Output
	change := func(ctx context.Context, c *client.Client) (err error) {
		out.Index, err = applyChange(ctx, c, in)
		return err
	}
	call := judge.Call()
	err := p.call(fmt.Sprintf("changes %+v", in), func(ctx context.Context) (any, error) {
		if p.dice.chance(50) {
			return &out, change(ctx, p.client)
		}
		return &out, p.client.Retry(ctx, client.Key{}, change)
	})
	switch code := client.Code(err); {
	case err == nil:
		out.Held = true
	case code == api.CodeNotFound:
	case code == api.CodeCompareFailed, hadNoEffect(err):
		return
	default:
		out = kvtest.Output{Unknown: true}
		judge.changes.Add(unknownCounts)
	}
	judge.Return(p.id, call, in, out)
}

func applyChange(ctx context.Context, c *client.Client, in kvtest.Input) (uint64, error) {
	switch in.Kind {
	case kvtest.Delete:
		return c.Delete(ctx, in.Key, client.DeleteOptions{})
	case kvtest.Swap:
		return c.Put(ctx, in.Key, []byte(in.Value), client.PutOptions{IfIndex: &in.Index})
	}
	return c.Put(ctx, in.Key, []byte(in.Value), client.PutOptions{})
}

// watcher records one watch.
type watcher struct {
	*program
	keys    []string
	call    int64
	present []kvtest.Event
	watch   *kvtest.Watch // nil before the first mark
	next    uint64
}

// watchKeys follows some keys for a while. It resumes after each interruption, also after a power cut.
func (p *program) watchKeys() {
	ctx, cancel := context.WithTimeout(p.busy, p.dice.upTo(p.w.stretch(10*time.Second)))
	defer cancel()
	prefix, keys := p.w.keys.present()
	x := &watcher{program: p, keys: keys, call: p.w.keys.Call()}
	for {
		err := p.client.Watch(ctx, client.WatchOptions{Prefix: prefix, Progress: true, Current: x.watch == nil, From: x.next}, x.take)
		p.w.note("%s/%d has watched %s up to %d: %v", p.name, p.id, prefix, x.next, err)
		if x.watch == nil || client.Code(err) == api.CodeCompacted || !clock.Sleep(ctx, p.w.stretch(200*time.Millisecond)) {
			return
		}
	}
}

func (x *watcher) take(e api.Event) error {
	event := kvtest.Event{Key: e.Key, Index: e.Index}
	if e.Value != nil { // the values are text
		event.Value = *e.Value
	}
	x.w.note("%s/%d sees %s %+v", x.name, x.id, e.Kind, event)
	switch e.Kind {
	case api.KindNoLeader:
		return nil
	case api.KindPresent:
		x.present = append(x.present, event)
		return nil
	case api.KindCurrent, api.KindProgress:
		if x.watch == nil {
			x.watch = x.w.keys.Watch(x.id, x.call, x.keys, x.present, e.Index)
		}
		x.watch.Reach(e.Index)
	default:
		x.watch.Deliver(event)
		x.w.count("judged: events of watches")
	}
	x.next = e.Index + 1
	return nil
}
