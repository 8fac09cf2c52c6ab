package app

import (
	"context"
	"fmt"
	"math"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// itemFraming is the approximate size of the JSON around a key and its value, in bytes.
const itemFraming = 64

// page is the progress of a list, or of the present keys of a watch.
type page struct {
	maxItems, maxBytes int

	// items and bytes count what the page has so far, and last is its last key.
	items, bytes int
	last         string
	state        pageState
}

type pageState int

const (
	pageOpen     pageState = iota
	pageComplete           // no key follows
	pageFull               // the next key exceeds a limit
)

// allKeys is a page without limits.
var allKeys = page{maxItems: math.MaxInt, maxBytes: math.MaxInt}

// nextPart returns the next keys, and the page after them. The same page gives the same part again.
func (p page) nextPart(keys *kv.Cursor, aboutBytes int) (part []kv.Item, after page, err error) {
	before := p.bytes
	p.state = pageComplete
	err = keys.Peek(func(it kv.Item) bool {
		size := len(it.Key) + len(it.Value)
		switch {
		case p.items == p.maxItems, p.items > 0 && p.bytes+size > p.maxBytes:
			p.state = pageFull
			return false
		case p.bytes-before+len(part)*itemFraming >= aboutBytes:
			p.state = pageOpen
			return false
		}
		part = append(part, it)
		p.items++
		p.bytes += size
		p.last = it.Key
		return true
	})
	return part, p, err
}

// keysEncoding appends a part of a page. now is the cluster time.
type keysEncoding func(out *output, part []kv.Item, after page, now raft.Time) error

// sendKeys sends a page part by part.
func (s *Server) sendKeys(ctx context.Context, req *request, keys *kv.Cursor, p page, encode keysEncoding) error {
	for p.state == pageOpen {
		before := p
		// The time is read once, because each encoding of a part must give the same bytes.
		now := s.Node.ClusterTime()
		err := req.sendPart(ctx, func(out *output) error {
			part, after, err := before.nextPart(keys, min(partBytes, req.pieceBytes()*3/4))
			if err != nil {
				return tooMany("%v; try again", err)
			}
			p = after
			return encode(out, part, after, now)
		})
		if err != nil {
			return err
		}
		keys.Pass(p.last)
	}
	return nil
}

// asList returns the encoding whose parts add up to an api.List.
func asList(applied raft.Index) keysEncoding {
	return func(out *output, part []kv.Item, after page, now raft.Time) error {
		earlier := after.items - len(part)
		if earlier == 0 {
			fmt.Fprintf(out, `{"applied":%d,"items":[`, applied)
		}
		var item api.KeyValue
		for i, it := range part {
			if earlier+i > 0 {
				out.WriteByte(',')
			}
			item = api.KeyValue{Key: it.Key, Bytes: api.BytesOf(it.Value), Index: uint64(it.Index), ExpiresInMS: expiresIn(it, now)}
			if err := out.value(&item); err != nil {
				return err
			}
		}
		if after.state == pageOpen {
			return nil
		}
		out.WriteByte(']')
		if after.state == pageFull {
			out.WriteString(`,"next":`)
			if err := out.value(after.last); err != nil {
				return err
			}
		}
		out.WriteString("}\n")
		return nil
	}
}

// asPresent is the keysEncoding of a watch.
func (w *watcher) asPresent(out *output, part []kv.Item, _ page, now raft.Time) error {
	var e api.Event
	for _, it := range part {
		e = api.Event{Index: uint64(it.Index), Kind: api.KindPresent, Key: it.Key, Bytes: api.BytesOf(it.Value), ExpiresInMS: expiresIn(it, now)}
		if err := w.appendLine(out, &e); err != nil {
			return err
		}
	}
	return nil
}
