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

// tree rebuilds its index and its back pointers when it is decoded, and begins with an empty cache.
type tree struct {
	Children []*tree
	Parent   *tree          `json:"-"`
	Index    map[int]*tree  `json:"-"`
	Cache    map[string]int `json:"-"`
	Hits     int            `json:"-"`
}

func (t *tree) MarshalJSON() ([]byte, error) { return json.Marshal(append([]*tree{}, t.Children...)) }

func (t *tree) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, &t.Children)
	t.Index = map[int]*tree{}
	t.Cache = map[string]int{}
	for i, child := range t.Children {
		t.Index[i] = child
		child.Parent = t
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

func TestDashedFieldComesBackZeroOrUnchanged(t *testing.T) {
	inexact := rounded{Wait: 1500 * time.Millisecond}
	for want, err := range map[string]error{
		`state.Wait is "1.5s", and comes back as "1s"`:       encodingError(inexact),
		`state.Timer.Wait is "1.5s", and comes back as "1s"`: encodingError(wrapping{timer(inexact)}),
		"give jsonstate.unixTime JSON methods":               encodingError(unixTime{time.Unix(1, 5)}),
	} {
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, markCache) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	root := new(tree)
	if err := json.Unmarshal([]byte(`[[[],[]],[]]`), root); err != nil {
		t.Fatal(err)
	}
	root.Cache["a"] = 1
	root.Hits = 1
	for name, err := range map[string]error{
		"an exact value":    encodingError(rounded{Wait: time.Second}),
		"caches":            encodingError(root),
		"a decoder's field": encodingError(loaded{}),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIndexHidesNoSharedMemory(t *testing.T) {
	root := new(tree)
	if err := json.Unmarshal([]byte(`[[],[]]`), root); err != nil {
		t.Fatal(err)
	}
	root.Children[1] = root.Children[0]
	root.Index[1] = root.Children[0]
	if err := encodingError(root); !strings.Contains(fmt.Sprint(err), "shares its memory") {
		t.Error(err)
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
