package agent_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/raft"
)

// TestProposeAtSocket: the App gets the command, the caller its result, and a watcher the event.
func TestProposeAtSocket(t *testing.T) {
	s := newSite(t, 1, 1)
	var count int
	p := s.run(0, agent.JSON(&count, func(e raft.Entry) []byte {
		count++
		return e.Data
	}))
	for _, c := range []struct{ command, json string }{
		{`{"sum": 5}`, `{"sum":5}`},
		{"no JSON", ""},
		{"\"\xff\"", ""},
	} {
		got, err := p.socket.Propose(s.ctx, []byte(c.command))
		s.check(err)
		var exact struct {
			Result []byte `json:"result_base64"`
		}
		text, _ := json.Marshal(got)
		s.check(json.Unmarshal(text, &exact))
		if string(got.Result) != c.json || string(exact.Result) != c.command {
			t.Fatalf("%q: the answer is %s", c.command, text)
		}
		seen := errors.New("seen")
		err = p.socket.Watch(s.ctx, client.WatchOptions{From: got.Index}, func(e api.Event) error {
			if e.Kind != "command" || e.Index != got.Index || !reflect.DeepEqual(e.Bytes, api.BytesOf([]byte(c.command))) {
				t.Errorf("%q: the event is %+v", c.command, e)
			}
			return seen
		})
		if !errors.Is(err, seen) {
			t.Fatalf("%q: the watch ended with %v", c.command, err)
		}
	}
	if _, err := p.socket.Subscribe(s.ctx, "door"); client.Code(err) != api.CodeConflict {
		t.Errorf("a subscription, which would get none of the App's commands: %v", err)
	}
	if _, err := p.socket.ProposeBatch(s.ctx, [][]byte{{'a'}, {'b'}}); client.Code(err) != api.CodeTooLarge {
		t.Errorf("a batch, whose commands would share an index: %v", err)
	}
	_, err := p.socket.ProposeBatch(s.ctx, [][]byte{{'a'}})
	s.check(err)
	s.check(p.agent.Read(s.ctx, func() {
		if count != 4 {
			t.Errorf("Apply ran %d times", count)
		}
	}))
}
