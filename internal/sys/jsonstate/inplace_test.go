package jsonstate

import (
	"encoding/json"
	"sync/atomic"
	"testing"
)

// bank gives each of its accounts a pointer back to it when it is decoded.
type (
	bank struct {
		Fees     int
		Accounts []*bankAccount
	}
	bankAccount struct {
		Bank *bank `json:"-"`
	}
)

func (b *bank) UnmarshalJSON(data []byte) error {
	type plain bank
	err := json.Unmarshal(data, (*plain)(b))
	for _, a := range b.Accounts {
		a.Bank = b
	}
	return err
}

func TestBackPointersLeadToTheState(t *testing.T) {
	var state struct{ Old, New bank }
	state.New.Accounts = []*bankAccount{{}}
	c := New(&state)
	check := func(when string) {
		t.Helper()
		if state.Old.Fees != 5 || state.Old.Accounts[0].Bank != &state.Old || state.New.Accounts[0].Bank != &state.New {
			t.Errorf("%s, the state is %+v", when, state)
		}
	}
	if err := c.Decode([]byte(`{"Old":{"Fees":5,"Accounts":[{}]}}`), &state, false); err != nil {
		t.Fatal(err)
	}
	check("after a decoding")
	for _, refused := range []string{`{"Old":{"Fees":"6"}}`, `{"Old":{"Fees":6,"Tax":1}}`} {
		if c.Decode([]byte(refused), &state, false) == nil {
			t.Fatalf("%s was decoded", refused)
		}
		check("after the refusal of " + refused)
	}
}

// anchored is like a list with a sentinel, whose methods work only at the address where it was made.
type anchored struct {
	self *anchored `json:"-"`
}

var strayCopies atomic.Int64

func (a *anchored) MarshalJSON() ([]byte, error) {
	if a.self != a {
		strayCopies.Add(1)
	}
	return []byte("[]"), nil
}

func (a *anchored) UnmarshalJSON([]byte) error {
	a.self = a
	return nil
}

func TestMarshalJSONGetsNoCopy(t *testing.T) {
	var state struct{ List anchored }
	state.List.self = &state.List
	c := New(&state)
	first, _ := c.EncodeFirst(&state)
	err := c.Decode(first, &state, false)
	if err == nil {
		_, err = c.Encode(&state)
	}
	Sums(&state, false)
	if err != nil || strayCopies.Load() != 0 {
		t.Errorf("%d copies, %v", strayCopies.Load(), err)
	}
}
