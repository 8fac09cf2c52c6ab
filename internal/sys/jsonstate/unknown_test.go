package jsonstate

import (
	"encoding/json"
	"fmt"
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

func TestUnknownField(t *testing.T) {
	type state struct {
		Jobs  []struct{ Title string }
		Pairs []withDouble
		Any   map[string]int
	}
	for text, want := range map[string]string{
		`{"Jobs":[{"title":"a"}],"Any":{"Name":1}}`: "",
		`{"Jobs":[{"Name":"a"}],"Any":{"Name":1}}`:  "Name",
		escapedHeader + `{"Count":1}`:               "Count",
		`{"Count":0}`:                               "",
		`{"Pairs":[{"M":1}]}`:                       "M",
		`{"Pairs":[{"N":1,"Double":2}]}`:            "",
	} {
		if got := UnknownField[state]([]byte(text)); got != want {
			t.Errorf("%s has the unknown field %q, want %q", text, got, want)
		}
	}
}
