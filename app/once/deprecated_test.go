package once

import (
	"errors"
	"testing"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// echo answers each command with itself.
type echo struct{ envelope.Inner }

func (echo) Apply(e raft.Entry) []byte { return e.Data }

func TestCommandTakesEffectOnce(t *testing.T) {
	app := envelope.New(echo{})
	apply := func(index raft.Index, text string) Outcome {
		t.Helper()
		command, err := Command("order", 0, []byte(text))
		if inner, key := Unwrap(command); err != nil || string(inner) != text || string(key) != "order" {
			t.Fatalf("unwrapped %q with key %q: %v", inner, key, err)
		}
		outcome, err := ParseOutcome(app.Apply(raft.Entry{Index: index, Term: 1, Kind: raft.EntryCommand, Data: command}))
		if err != nil {
			t.Fatal(err)
		}
		return outcome
	}
	if got := apply(1, "pay"); got.Refusal != Accepted || got.Repeated || string(got.Result) != "pay" {
		t.Errorf("first command: %+v", got)
	}
	if got := apply(2, "pay"); !got.Repeated || got.Index != 1 {
		t.Errorf("repetition: %+v", got)
	}
	if got := apply(3, "refund"); got.Refusal != KeyReused {
		t.Errorf("another command with the key: %+v", got)
	}
	if _, err := Command("", 0, nil); !errors.Is(err, ErrBadKey) {
		t.Errorf("empty key: %v", err)
	}
}
