package jsonstate

import (
	"encoding/json"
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
