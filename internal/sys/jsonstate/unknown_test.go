package jsonstate

import (
	"fmt"
	"testing"
)

type withDouble struct{ N int }

func (w withDouble) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"N":%d,"Double":%d}`, w.N, 2*w.N), nil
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
		`{"Pairs":[{"N":1,"Double":2}]}`:            "",
	} {
		if got := UnknownField[state]([]byte(text)); got != want {
			t.Errorf("%s has the unknown field %q, want %q", text, got, want)
		}
	}
}
