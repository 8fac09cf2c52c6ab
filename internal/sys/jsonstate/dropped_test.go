package jsonstate

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
)

type withDouble struct{ N int }

func (w withDouble) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"N":%d,"Double":%d}`, w.N, 2*w.N), nil
}

func (w *withDouble) UnmarshalJSON(data []byte) error {
	type plain withDouble
	return json.Unmarshal(data, (*plain)(w))
}

// viaWire decodes a member that it only derives.
type viaWire struct{ n float32 }

type wire struct {
	N    float32
	Sign string
}

func (v viaWire) MarshalJSON() ([]byte, error) { return json.Marshal(wire{v.n, "+"}) }

func (v *viaWire) UnmarshalJSON(data []byte) error {
	var w wire
	err := json.Unmarshal(data, &w)
	v.n = w.N
	return err
}

// unread decodes nothing, and renamed decodes nothing under the name that it writes.
type (
	unread  struct{ Cents int }
	renamed struct{ Price int }
	tagged  struct {
		Price int `json:"-"`
	}
)

func (f unread) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"Cents":%d}`, f.Cents), nil
}

func (*unread) UnmarshalJSON([]byte) error { return nil }

func (r renamed) MarshalJSON() ([]byte, error) { return unread{r.Price}.MarshalJSON() }

func (d tagged) MarshalJSON() ([]byte, error) { return unread{d.Price}.MarshalJSON() }

// lenient takes any value for its zero.
type lenient int

func (lenient) MarshalText() ([]byte, error) { return []byte("off"), nil }

func (*lenient) UnmarshalJSON([]byte) error { return nil }

// reversing lists its elements in another order after each restart.
type reversing []map[string]int

func (r reversing) MarshalJSON() ([]byte, error) {
	return json.Marshal([]map[string]int{r[1], r[0]})
}

func TestStoredValueThatTheTypeDropsIsRefused(t *testing.T) {
	type state struct {
		Jobs   []struct{ Title string }
		Pairs  []withDouble
		Any    map[string]any
		Temp   int `json:"temp°C"`
		Strict int `json:",case:strict"`
		Short  float32
		Wired  map[string]*viaWire
		Levels []lenient
		Forgot unread
		Dashed tagged
		Moved  renamed
		Two    [2]int
		Mode   folded
		Text   float32   `json:",string"`
		Set    reversing `json:",omitempty"`
	}
	for text, want := range map[string]string{
		`{"Jobs":[{"title":"a"}],"Any":{"Name":1.0}}`: "",
		`{"Jobs":[{"Name":"a"}],"Any":{"Name":1}}`:    "state.Jobs[0].Name has no field",
		escapedHeader + `{"Count":1}`:                 "state.Count has no field",
		`{"Count":0}`:                                 "",
		`{"Pairs":[{"M":1}]}`:                         "state.Pairs[0].M has no field",
		`{"Pairs":[{"N":1,"Double":2}]}`:              "",
		`{"Pairs":[{"N":1,"Double":7}]}`:              `state.Pairs[0].Double is "7", and would become "2"`,
		`{"Wired":{"a":{"N":1,"Sign":"+"}}}`:          "",
		`{"Wired":{"a":{"N":1,"Sign":"-"}}}`:          "state.Wired.a.Sign is",
		`{"Wired":{"a":{"N":16777217}}}`:              "state.Wired.a.N is",
		`{"Levels":["on"]}`:                           "state.Levels[0] is",
		`{"Forgot":{"Cents":5}}`:                      "state.Forgot.Cents is",
		`{"Moved":{"Cents":5}}`:                       "state.Moved.Cents is",
		`{"Dashed":{"Cents":5}}`:                      "An UnmarshalJSON must restore",
		`{"Temp":21}`:                                 "`json:\"Temp\"`",
		`{"strict":1}`:                                "state.strict has no field",
		`{"Short":0.1}`:                               "",
		`{"Short":16777217}`:                          "would become \"16777216\"",
		`{"Any":{"id":9007199254740993}}`:             "would become \"9007199254740992\"",
		`{"Mode":"AUTO"}`:                             `state.Mode is "AUTO", and would become "auto"`,
		`{"Text":"16777217"}`:                         "state.Text is",
		`{"Two":[1,2,3]}`:                             "state.Two has 3 elements",
		`{"Set":[{"a":1},{"b":1}]}`:                   "",
	} {
		c := New(new(state))
		err := c.Decode([]byte(text), new(state), false)
		if (want == "" && err != nil) || (want != "" && !(errors.Is(err, ErrDropped) && strings.Contains(err.Error(), want))) {
			t.Errorf("%s: the error is %v, want %q", text, err, want)
		}
		if err := c.Decode([]byte(text), new(state), true); err != nil {
			t.Errorf("%s for a new version: %v", text, err)
		}
	}
}

func TestRenamedZeroDoesNotBecomeTheFirstValue(t *testing.T) {
	state := struct{ Stock int }{60}
	if err := New(&state).Decode([]byte(`{"Left":0}`), &state, false); !errors.Is(err, ErrDropped) {
		t.Errorf("%+v, %v", state, err)
	}
}
