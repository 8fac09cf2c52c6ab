package jsonstate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// trip is the outcome of storing and restoring a state.
type trip struct {
	data, plain      []byte
	before, after    string // the state, and the restored one
	err, loss, doubt error
}

func travel[State any](state State) (t trip) {
	c := New(new(State))
	if t.data, t.err = c.Encode(&state); t.err != nil {
		return t
	}
	t.plain, _ = json.Marshal(&state) // nil for the states that JSON refuses
	var restored State
	t.err = c.Decode(t.data, &restored)
	t.before = fmt.Sprintf("%#v", state)
	t.after = fmt.Sprintf("%#v", restored)
	t.loss = c.Loss()
	t.doubt = c.Doubt()
	return t
}

type (
	node    struct{ Next, Other *node }
	inner   struct{ Reading float64 }
	opaque  struct{ n int }
	failing struct{}
	panicky struct{}
	oneWay  struct{ N int }
	halved  float64
	celsius float64
	event   struct {
		time.Time
		V int
	}
	// stamped embeds a time, and has its own encoding.
	stamped event
)

func (failing) MarshalJSON() ([]byte, error)    { return nil, errors.New("no way") }
func (panicky) MarshalJSON() ([]byte, error)    { panic("boom") }
func (oneWay) MarshalJSON() ([]byte, error)     { return []byte(`{}`), nil }
func (h halved) MarshalJSON() ([]byte, error)   { return json.Marshal(float64(h) / 2) }
func (s stamped) MarshalJSON() ([]byte, error)  { return json.Marshal(s.V) }
func (s *stamped) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &s.V) }

func TestStateThatJSONKeepsHasItsBytes(t *testing.T) {
	for name, got := range map[string]trip{
		"a list":           travel([]string{"a", "\ufffd", "\x00", `\ufffd`}),
		"a stand-in":       travel([]any{standIns[0].stored}),
		"a set":            travel(map[int]struct{}{1: {}}),
		"times":            travel([]time.Time{{}, time.Now(), time.Now().UTC(), time.Unix(5, 0).In(time.FixedZone("", 3600))}),
		"times as keys":    travel(map[time.Time]int{time.Now().UTC(): 1}),
		"an embedded time": travel([]stamped{{V: 7}}),
		"nothing":          travel(struct{}{}),
		"JSON's own types": travel(map[string]any{"a": 1.5, "b": []any{nil, true, "x"}, "c": map[string]any{}}),
		"pointers":         travel(map[string]*node{"a": {Next: &node{}}, "b": nil}),
		"own encodings": travel(struct {
			At   *time.Time
			Big  *big.Int
			Raw  json.RawMessage
			Host map[netip.Addr]bool
		}{new(time.Now()), big.NewInt(7), []byte("[1,2]"), map[netip.Addr]bool{netip.IPv6Loopback(): true}}),
		"what is left out": travel(&struct {
			sync.Mutex
			inner
			mu      *sync.RWMutex
			changed chan int
			Empty   []int   `json:",omitempty"`
			Scratch float64 `json:"-"`
			cache   []int   `json:"-"`
		}{inner: inner{1}, mu: new(sync.RWMutex), changed: make(chan int), Empty: []int{}, Scratch: math.NaN(), cache: []int{1}}),
	} {
		if got.err != nil || got.loss != nil || got.doubt != nil || string(got.data) != string(got.plain) {
			t.Errorf("%s: %q in place of %q, %v, %v", name, got.data, got.plain, got.err, got.doubt)
		}
	}
}

func TestValuesThatJSONLacksComeBack(t *testing.T) {
	nan := math.NaN()
	for name, got := range map[string]trip{
		"numbers":       travel([]float64{nan, math.Inf(1), math.Inf(-1), 1}),
		"short numbers": travel([2]float32{float32(nan), float32(math.Inf(-1))}),
		"embedded":      travel(struct{ inner }{inner{nan}}),
		"text":          travel([]string{"\xff", "\x00", "\x00int:1", "a:b"}),
		"keys":          travel(map[string]int{"\xff": 1, "\xfe": 2}),
		"interfaces": travel(map[string]any{
			"int": 300, "large": uint64(math.MaxUint64), "nan": nan, "text": "\x00int:1", "texts": []string{"\xff"}, "bytes": []byte{1},
			"nested": []any{map[string]any{"n": int8(1)}}, "nil": []any(nil), "time": time.Unix(5, 0).UTC(), "short": float32(nan),
		}),
	} {
		if got.err != nil || got.loss != nil || got.doubt != nil || got.before != got.after {
			t.Errorf("%s: %s comes back as %s, %v, %v", name, got.before, got.after, got.err, got.doubt)
		}
	}
}

func TestEncodeLeavesTheStateAlone(t *testing.T) {
	build := func() map[string]any { return map[string]any{"\xff": []any{1, "\xff", []float64{math.Inf(1)}}} }
	type state struct {
		Map     map[string]any
		Pointer *inner
	}
	s := state{build(), &inner{math.Inf(1)}}
	if _, err := New(&s).Encode(&s); err != nil || !reflect.DeepEqual(s, state{build(), &inner{math.Inf(1)}}) {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestEscapedFormat(t *testing.T) {
	const want = "edgeraft-json-1\n" + `[3.2818954810223006e+38,"\u0000/w==","\u0000[]int:[1]"]`
	if got := travel([]any{math.NaN(), "\xff", []int{1}}); string(got.data) != want {
		t.Errorf("the format has changed: %s, %v", got.data, got.err)
	}
}

func TestRefusalNamesTheField(t *testing.T) {
	ring := &node{}
	ring.Next = ring
	ring.Other = ring
	loop := map[string]any{}
	loop["self"] = loop
	for want, got := range map[string]trip{
		"state.n is unexported":                   travel(opaque{}),
		"state.Next is part of a cycle":           travel(ring),
		`state["self"] is part of a cycle`:        travel(loop),
		"state[0] cannot be encoded: json: error": travel([]failing{{}}),
		"state[0] cannot be encoded: panic: boom": travel([]panicky{{}}),
		"state.At cannot be encoded":              travel(struct{ At time.Time }{time.Unix(1<<40, 0)}),
		"state.Raw cannot be encoded":             travel(struct{ Raw json.RawMessage }{[]byte("{")}),
		"state.C cannot be encoded":               travel(struct{ C chan int }{}),
		"state.M cannot be encoded":               travel(struct{ M map[bool]int }{map[bool]int{true: 1}}),
		"state[1] is 3.28":                        travel([]float64{math.NaN(), standIns[0].stored}),
	} {
		if got.err == nil || !strings.HasPrefix(got.err.Error(), want) || len(got.err.Error()) > 500 {
			t.Errorf("want %q, got %q, %v", want, got.data, got.err)
		}
	}
}

func TestLossIsNamedAndStoredAsPlainJSON(t *testing.T) {
	counter := new(atomic.Int64)
	counter.Store(1)
	cache := new(sync.Map)
	cache.Store(1, 1)
	summer := time.Unix(5, 0).In(time.FixedZone("CEST", 7200))
	type left struct{ N int }
	type right struct{ N int }
	for want, got := range map[string]trip{
		`state["ann"] has the type jsonstate.opaq`: travel(map[string]opaque{"ann": {1}}),
		"state.N has the type atomic.Int64":        travel(struct{ N *atomic.Int64 }{counter}),
		"state.Cache has the type sync.Map":        travel(struct{ Cache *sync.Map }{cache}),
		"state[0] has the type jsonstate.inner":    travel([]any{inner{}}),
		"state[0] has the type jsonstate.celsius":  travel([]any{celsius(1)}),
		"state[0] has the type []map[string]":      travel([]any{[]map[string]any{{"n": 1}}}),
		"state[0] has the type int":                travel([]any{1, standIns[0].stored}),
		"state[1] has the type jsonstate.halved":   travel([]halved{0, 4}),
		"state has keys of the type interface {}":  travel(map[any]int{1: 1}),
		"state has keys of the type *string":       travel(map[*string]int{new("a"): 1}),
		"state[0] points to nil":                   travel([]*[]int{new([]int)}),
		"state[0].V is not stored":                 travel([]event{{V: 7}}),
		`state["a"].V is not stored`:               travel(map[string]event{"a": {V: 7}}),
		"state[0] is in the zone CEST":             travel([]time.Time{summer}),
		"state[0].Time is in the zone CEST":        travel([]event{{Time: summer}}),
		`state["1970-01-01 02:00:05 +0200 CEST"]`:  travel(map[time.Time]int{summer: 1}),
		`state[0] is "[1, 2]"`:                     travel([]json.RawMessage{[]byte("[1, 2]")}),
		"state.left.N is not stored": travel(struct {
			left
			right
		}{left{1}, right{2}}),
		"state.right.N is not stored": travel(struct {
			right
			N int
		}{right{1}, 2}),
	} {
		if got.err != nil || string(got.data) != string(got.plain) || !strings.HasPrefix(fmt.Sprint(got.loss), want) {
			t.Errorf("want %q, got %q, %v, %v", want, got.data, got.err, got.loss)
		}
	}
}

func TestLossBesideEscapesCanBeRead(t *testing.T) {
	for want, got := range map[string]trip{
		"state.Err has the type *errors.":       travel(struct{ Err error }{io.EOF}),
		"state[0] has the type jsonstate.inner": travel([]any{inner{math.NaN()}}),
		"state[1] has the type json":            travel([]any{1, json.RawMessage(`"\u0000?"`)}),
	} {
		if got.err != nil || !strings.HasPrefix(fmt.Sprint(got.loss), want) {
			t.Errorf("want %q, got %q, %v, %v", want, got.data, got.err, got.loss)
		}
	}
}

func TestNestingBeyondTheDecoderIsRefused(t *testing.T) {
	var state node
	for range maxNesting {
		state = node{Next: new(state)}
	}
	c := New(new(node))
	if _, err := c.Encode(&state); !strings.Contains(fmt.Sprint(err), "state cannot be encoded: exceeded max depth") {
		t.Errorf("%v, %v", err, c.Loss())
	}
	if got := travel(*state.Next); got.err != nil || got.loss != nil {
		t.Errorf("one level less: %v, %v", got.err, got.loss)
	}
}

// indexed notes each of its values that is decoded.
type indexed struct{ Reading float64 }

var decoded []*indexed

func (x *indexed) UnmarshalJSON(data []byte) error {
	type plain indexed
	decoded = append(decoded, x)
	return json.Unmarshal(data, (*plain)(x))
}

func TestDecoderRunsOnlyOnTheState(t *testing.T) {
	for _, reading := range []float64{2, math.Inf(1)} {
		decoded = nil
		state := struct{ Old, New *indexed }{&indexed{1}, &indexed{1}}
		c := New(&state)
		_, firstErr := c.EncodeFirst(&state)
		_, err := c.Encode(&state)
		if firstErr != nil || err != nil || len(decoded) > 0 {
			t.Fatalf("%d values were decoded for a snapshot: %v, %v", len(decoded), firstErr, err)
		}
		err = c.Decode(travel(map[string]inner{"Old": {reading}}).data, &state)
		if err != nil || len(decoded) != 2 || decoded[0] != state.Old || decoded[1] != state.New || state.Old.Reading != reading {
			t.Errorf("%v were decoded for %v: %v", decoded, state, err)
		}
	}
}

func TestOmittedMapComesBackEmpty(t *testing.T) {
	type maps struct {
		Made, Nil map[string]int `json:",omitempty"`
	}
	state := struct{ In *maps }{&maps{Made: map[string]int{"deleted": 1}}}
	err := New(&state).Decode([]byte(`{"In":{}}`), &state)
	if err != nil || !reflect.DeepEqual(state.In, &maps{Made: map[string]int{}}) {
		t.Errorf("%#v, %v", state.In, err)
	}
}

func TestDoubtNamesTheField(t *testing.T) {
	type account struct {
		Name  string
		total int
	}
	shared := &inner{}
	for want, got := range map[string]trip{
		"state[...].total is unexported":         travel([]account{{"ann", 1}}),
		"state[1] points to the same":            travel([]*inner{shared, shared}),
		"state[0] has the type jsonstate.oneWay": travel([]oneWay{{1}}),
	} {
		if got.err != nil || string(got.data) != string(got.plain) || got.doubt == nil || !strings.HasPrefix(got.doubt.Error(), want) {
			t.Errorf("want %q, got %q, %v, %v", want, got.data, got.err, got.doubt)
		}
	}
}

func TestFirstStateIsPlainJSON(t *testing.T) {
	state := map[string]any{"limit": 60}
	c := New(&state)
	data, err := c.EncodeFirst(&state)
	if string(data) != `{"limit":60}` || err != nil || !strings.Contains(fmt.Sprint(c.Doubt()), `state["limit"] has the type int`) {
		t.Errorf("%s, %v, %v", data, err, c.Doubt())
	}
}

func TestOnlyNewFieldsGetTheirFirstValue(t *testing.T) {
	type settings struct{ Old, New int }
	type Extra struct{ Level int }
	type state struct {
		Extra
		Limit    int
		Renamed  int `json:"name"`
		Omitted  int `json:",omitempty"`
		Zero     int `json:",omitzero"`
		Keys     map[string]int
		NewKeys  map[string]int
		Settings settings
		Pointer  *settings
		Gone     *settings
	}
	first := state{Extra{1}, 60, 1, 1, 1, map[string]int{"deleted": 1}, map[string]int{"a": 1}, settings{1, 2}, &settings{1, 2}, &settings{1, 2}}
	want := state{Extra{1}, 60, 0, 0, 0, map[string]int{}, map[string]int{"a": 1}, settings{0, 2}, &settings{0, 2}, nil}
	c := New(&first)
	for range 2 {
		var got state
		err := c.Decode([]byte(`{"NAME":0,"Keys":{},"Settings":{"Old":0},"Pointer":{"Old":0},"Gone":null}`), &got)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v, %v", got, err)
		}
		got.NewKeys["b"] = 2 // must not reach the next one
	}
}

// FuzzStateComesBack: no text and no number is refused, or changed.
func FuzzStateComesBack(f *testing.F) {
	f.Add("\x00int:1", "\xff", math.Inf(1), 1)
	f.Fuzz(func(t *testing.T, a, b string, x float64, n int) {
		if math.Abs(x) == standIns[0].stored || math.Abs(x) == standIns[1].stored {
			return // TestRefusalNamesTheField has them
		}
		for _, got := range []trip{
			travel(map[string]any{a: b, b: []any{x, n, []string{a}, map[string]float64{b: x}}}),
			travel(map[string][]float64{a: {x}, b: nil}),
		} {
			if got.err != nil || got.before != got.after {
				t.Errorf("%s comes back as %s, %v", got.before, got.after, got.err)
			}
		}
	})
}

// BenchmarkEncode compares Encode with json.Marshal, for 10,000 accounts.
func BenchmarkEncode(b *testing.B) {
	type account struct {
		Name    string
		Balance float64
	}
	values := map[int]account{}
	pointers := map[int]*account{}
	for i := range 10_000 {
		values[i] = account{"ann", float64(i)}
		pointers[i] = new(values[i])
	}
	for name, encode := range map[string]func() ([]byte, error){
		"marshal":  func() ([]byte, error) { return json.Marshal(values) },
		"sums":     func() ([]byte, error) { Sums(&values); return nil, nil },
		"values":   func() ([]byte, error) { return New(new(map[int]account)).Encode(&values) },
		"pointers": func() ([]byte, error) { return New(new(map[int]*account)).Encode(&pointers) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := encode(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
