package filesync

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// maxState is the size of the key/value state of the fake.
const maxState = 16 << 20

// fake is the key/value state of a cluster. All devices see each change at once.
type fake struct {
	mu      sync.Mutex
	index   uint64
	keys    map[string]client.GetResult
	written int // total size of all written values
	changed chan struct{}
	// Txn calls before first, if it is not nil.
	before func()
}

func newFake() *fake { return &fake{keys: map[string]client.GetResult{}, changed: make(chan struct{})} }

func refusal(code string) error {
	return &client.Error{ErrorDetail: api.ErrorDetail{Code: code, Message: "refused"}}
}

func (f *fake) Get(_ context.Context, key string, _ client.GetOptions) (client.GetResult, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	got, there := f.keys[key]
	if !there {
		return got, refusal(api.CodeNotFound)
	}
	return got, nil
}

func (f *fake) List(_ context.Context, prefix string, opts client.ListOptions) (api.List, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	const page = 3
	var list api.List
	for _, key := range slices.Sorted(maps.Keys(f.keys)) {
		if strings.HasPrefix(key, prefix) && key > opts.After {
			if len(list.Items) == page {
				list.Next = list.Items[page-1].Key
				break
			}
			list.Items = append(list.Items, api.KeyValue{Key: key, Bytes: api.BytesOf(f.keys[key].Value), Index: f.keys[key].Index})
		}
	}
	return list, nil
}

func (f *fake) Txn(ctx context.Context, txn api.Txn) (api.TxnResult, error) {
	if f.before != nil {
		f.before()
	}
	if ctx.Err() != nil {
		return api.TxnResult{}, ctx.Err()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.index++
	for _, c := range txn.Compare {
		if f.keys[c.Key].Index != c.Index {
			return api.TxnResult{Index: f.index}, nil
		}
	}
	size, grows := 0, false
	for _, got := range f.keys {
		size += len(got.Value)
	}
	for _, op := range txn.Then {
		value, _ := op.Data()
		size += len(value) - len(f.keys[op.Key].Value)
		grows = grows || len(value) > len(f.keys[op.Key].Value)
	}
	if size > maxState && grows || len(txn.Then) > 128 {
		return api.TxnResult{}, refusal(api.CodeStateFull)
	}
	for _, op := range txn.Then {
		if op.Op == "delete" {
			delete(f.keys, op.Key)
			continue
		}
		value, err := op.Data()
		if err != nil {
			return api.TxnResult{}, err
		}
		f.keys[op.Key] = client.GetResult{Value: value, Index: f.index}
		f.written += len(value)
	}
	close(f.changed)
	f.changed = make(chan struct{})
	return api.TxnResult{Index: f.index, Succeeded: true}, nil
}

func (f *fake) Watch(ctx context.Context, _ client.WatchOptions, each func(api.Event) error) error {
	for {
		f.mu.Lock()
		changed := f.changed
		f.mu.Unlock()
		if err := each(api.Event{}); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// check checks that the cluster has exactly the chunks of the newest version.
func (f *fake) check(t *testing.T, s *store) {
	t.Helper()
	h, err := s.head(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	want := h.chunks()
	for key := range f.keys {
		if name, is := strings.CutPrefix(key, s.chunkKey("")); is && !want[name] {
			t.Errorf("nothing needs the piece %s", name)
		} else if is {
			delete(want, name)
		}
	}
	if len(want) > 0 {
		t.Errorf("pieces are missing: %v", want)
	}
}

func txnOf(key, value string) api.Txn {
	return api.Txn{Then: []api.Operation{{Op: "put", Key: key, Bytes: api.BytesOf([]byte(value))}}}
}
