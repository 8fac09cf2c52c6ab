package jsonstate

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

// rounded stores a field with `json:"-"` in whole seconds.
type rounded struct {
	Name string
	Wait time.Duration `json:"-"`
}

func (r rounded) MarshalJSON() ([]byte, error) { return json.Marshal(int(r.Wait.Seconds())) }

func (r *rounded) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, &r.Wait)
	r.Wait *= time.Second
	return err
}

// wrapping stores such a field for a type that has no methods.
type (
	wrapping struct{ Timer timer }
	timer    rounded
)

func (w wrapping) MarshalJSON() ([]byte, error) { return rounded(w.Timer).MarshalJSON() }

func (w *wrapping) UnmarshalJSON(data []byte) error { return (*rounded)(&w.Timer).UnmarshalJSON(data) }

// unixTime stores a time in whole seconds.
type unixTime struct {
	At time.Time `json:"-"`
}

func (s unixTime) MarshalJSON() ([]byte, error) { return json.Marshal(s.At.Unix()) }

func (s *unixTime) UnmarshalJSON(data []byte) error {
	var seconds int64
	err := json.Unmarshal(data, &seconds)
	s.At = time.Unix(seconds, 0)
	return err
}

// tree has two caches, and rebuilds one of them when it is decoded.
type tree struct {
	Children []*tree
	parent   *tree `json:"-"`
	hits     int   `json:"-"`
}

func (t *tree) MarshalJSON() ([]byte, error) { return json.Marshal(t.Children) }

func (t *tree) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, &t.Children)
	for _, child := range t.Children {
		child.parent = t
	}
	return err
}

// loaded only decodes itself, so it cannot store a field with `json:"-"`.
type loaded struct {
	IsOld bool `json:"-"`
}

func (l *loaded) UnmarshalJSON([]byte) error {
	l.IsOld = true
	return nil
}

func encodingError[State any](state State) error {
	_, err := New(&state).Encode(&state)
	return err
}

func TestExportedDashedFieldCountsBelowAMarshalJSON(t *testing.T) {
	for want, err := range map[string]error{
		`state.Wait is "1.5s", and comes back as "1s"`:      encodingError(rounded{Wait: 1500 * time.Millisecond}),
		`state.Wait is "1ms", and comes back as "0s"`:       encodingError(rounded{Wait: time.Millisecond}),
		`state.Timer.Wait is "1ms", and comes back as "0s"`: encodingError(wrapping{timer{Wait: time.Millisecond}}),
		"give jsonstate.unixTime JSON methods":              encodingError(unixTime{time.Unix(1, 5)}),
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	root := &tree{Children: []*tree{{Children: []*tree{}}}, hits: 1}
	root.Children[0].parent = root
	for name, err := range map[string]error{
		"an exact value":    encodingError(rounded{Wait: time.Second}),
		"unexported caches": encodingError(root),
		"a decoder's field": encodingError(loaded{}),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSumsCoverWhatOnlyMethodsStore(t *testing.T) {
	sums := func(wait time.Duration) [2]string {
		return [2]string{fmt.Sprint(Sums(&rounded{Wait: wait}, true)), fmt.Sprint(Sums(&wrapping{timer{Wait: wait}}, true))}
	}
	if one, two := sums(time.Second), sums(2*time.Second); one[0] == two[0] || one[1] == two[1] {
		t.Errorf("%v and %v", one, two)
	}
}
