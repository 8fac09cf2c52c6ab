package jsonstate

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// trip is the outcome of storing and restoring a state.
type trip struct {
	data, plain   []byte
	before, after string // the state, and the restored one
	err           error
}

func travel[State any](state State) (t trip) {
	c := New(new(State))
	if t.data, t.err = c.Encode(&state); t.err != nil {
		return t
	}
	t.plain, _ = json.Marshal(&state) // nil for the states that JSON refuses
	var restored State
	t.err = c.Decode(t.data, &restored, false)
	t.before = fmt.Sprintf("%#v", state)
	t.after = fmt.Sprintf("%#v", restored)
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
	// streamed has the methods of Go 1.27, and appended has the newer method for text.
	streamed struct{ n int }
	appended struct{ text string }
	// level is an enum without a decoder.
	level int
	// forgetful has both methods, and loses a field.
	forgetful struct{ kept, lost int }
	// folded has two forms for one value.
	folded struct{ text string }
	// spelled is read in another form than it is written.
	spelled struct{ text string }
	// indexed rebuilds its index, which shares memory with the list.
	indexed struct {
		Items  []inner
		newest *inner
	}
	// ringed has a cycle that its methods keep.
	ringed struct{ self *ringed }
)

func (s streamed) MarshalJSONTo(e *jsontext.Encoder) error { return jsonv2.MarshalEncode(e, s.n) }
func (s *streamed) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &s.n)
}
func (a appended) AppendText(b []byte) ([]byte, error) { return append(b, a.text...), nil }
func (a *appended) UnmarshalText(b []byte) error       { a.text = string(b); return nil }
func (level) MarshalJSONTo(e *jsontext.Encoder) error  { return e.WriteToken(jsontext.String("high")) }
func (f forgetful) MarshalJSON() ([]byte, error)       { return json.Marshal(f.kept) }
func (f *forgetful) UnmarshalJSON(b []byte) error      { return json.Unmarshal(b, &f.kept) }
func (f folded) MarshalText() ([]byte, error)          { return []byte(strings.ToLower(f.text)), nil }
func (f *folded) UnmarshalText(b []byte) error         { f.text = string(b); return nil }
func (f folded) Equal(other folded) bool               { return strings.EqualFold(f.text, other.text) }
func (s spelled) MarshalText() ([]byte, error)         { return []byte(s.text), nil }
func (s *spelled) UnmarshalText(b []byte) error        { s.text = strings.ToLower(string(b)); return nil }
func (s spelled) Equal(other spelled) bool             { return strings.EqualFold(s.text, other.text) }
func (r *ringed) UnmarshalJSON([]byte) error           { r.self = r; return nil }

func (x *indexed) UnmarshalJSON(data []byte) error {
	type plain indexed
	err := json.Unmarshal(data, (*plain)(x))
	x.newest = &x.Items[len(x.Items)-1]
	return err
}

func (failing) MarshalJSON() ([]byte, error)    { return nil, errors.New("no way") }
func (panicky) MarshalJSON() ([]byte, error)    { panic("boom") }
func (oneWay) MarshalJSON() ([]byte, error)     { return []byte(`{}`), nil }
func (h halved) MarshalJSON() ([]byte, error)   { return json.Marshal(float64(h) / 2) }
func (s stamped) MarshalJSON() ([]byte, error)  { return json.Marshal(s.V) }
func (s *stamped) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &s.V) }

func TestStateThatJSONKeepsHasItsBytes(t *testing.T) {
	items := []inner{{1}, {2}}
	ring := &ringed{}
	ring.self = ring
	for name, got := range map[string]trip{
		"the methods of Go 1.27":   travel(map[appended][]streamed{{"a"}: {{7}}}),
		"a method Equal":           travel([]folded{{"Ann"}}),
		"an index that is rebuilt": travel(indexed{items, &items[1]}),
		"a cycle that is rebuilt":  travel(ring),
		"parts of one list":        travel([][]inner{items[:1:1], items[1:], items[:0:0]}),
		"a zero number":            travel([]json.Number{""}),
		"fractions":                travel([]*big.Rat{new(big.Rat), big.NewRat(1, 3)}),
		"addresses": travel(struct {
			IP  net.IP
			Two [2]netip.Addr
			URL *url.URL
		}{net.IP{10, 0, 0, 1}, [2]netip.Addr{netip.IPv6Loopback(), netip.IPv6Loopback()}, &url.URL{Host: "a"}}),
		"the option embed": travel(struct {
			In   inner          `json:",embed"`
			Rest map[string]int `json:",embed"`
		}{inner{1}, map[string]int{"a": 1}}),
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
		if got.err != nil || string(got.data) != string(got.plain) {
			t.Errorf("%s: %q in place of %q, %v", name, got.data, got.plain, got.err)
		}
	}
}

func TestValuesThatJSONLacksComeBack(t *testing.T) {
	nan := math.NaN()
	for name, got := range map[string]trip{
		"numbers":              travel([]float64{nan, math.Inf(1), math.Inf(-1), 1}),
		"short numbers":        travel([2]float32{float32(nan), float32(math.Inf(-1))}),
		"embedded":             travel(struct{ inner }{inner{nan}}),
		"text":                 travel([]string{"\xff", "\x00", "\x00int:1", "a:b"}),
		"keys":                 travel(map[string]int{"\xff": 1, "\xfe": 2}),
		"keys with AppendText": travel(map[appended]float64{{"a"}: nan}),
		"interfaces": travel(map[string]any{
			"int": 300, "large": uint64(math.MaxUint64), "nan": nan, "text": "\x00int:1", "texts": []string{"\xff"}, "bytes": []byte{1},
			"nested": []any{map[string]any{"n": int8(1)}}, "nil": []any(nil), "time": time.Unix(5, 0).UTC(), "short": float32(nan),
		}),
	} {
		if got.err != nil || got.before != got.after {
			t.Errorf("%s: %s comes back as %s, %v", name, got.before, got.after, got.err)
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

func TestTypeThatJSONLeavesOutIsRefused(t *testing.T) {
	type account struct {
		Name  string
		total int
	}
	type left struct{ N int }
	type right struct{ N int }
	for want, got := range map[string]trip{
		"state.n is unexported":          travel(opaque{1}),
		"state[...].total is unexported": travel([]account{{"ann", 1}}),
		"than sync.Once":                 travel(&struct{ Bonus sync.Once }{}),
		"than atomic.Int64":              travel(struct{ N *atomic.Int64 }{}),
		"state.inner cannot be decoded":  travel(struct{ *inner }{}),
		"state.left.N is not stored": travel(struct {
			left
			right
		}{}),
		"state.Right.N is not stored": travel(struct {
			Right right `json:",embed"`
			N     int
		}{}),
	} {
		if text := fmt.Sprint(got.err); !strings.Contains(text, want) || !strings.Contains(text, "restarts from its initial value") {
			t.Errorf("want %q, got %q, %v", want, got.data, got.err)
		}
	}
}

func TestValueThatComesBackChangedIsRefused(t *testing.T) {
	summer := time.Unix(5, 0).In(time.FixedZone("CEST", 7200))
	for want, got := range map[string]trip{
		"state[0] has the type jsonstate.inner":                                 travel([]any{inner{}}),
		"state[0] has the type jsonstate.celsius":                               travel([]any{celsius(1)}),
		"state[0] has the type []map[string]":                                   travel([]any{[]map[string]any{{"n": 1}}}),
		"state.Err has the type *errors.":                                       travel(struct{ Err error }{io.EOF}),
		`state[1] is "4", and comes back as "2"`:                                travel([]halved{0, 4}),
		`state[0].N is "1"`:                                                     travel([]oneWay{{1}}),
		`state[0] is "1", and comes back as "0"`:                                travel([]level{1}),
		"state[0] has other JSON":                                               travel([]spelled{{"Ann"}}),
		"state cannot be decoded":                                               travel([]level{0}),
		`state[0].lost is "2", and comes back as "0"; give jsonstate.forgetful`: travel([]forgetful{{1, 2}}),
		`state["a"].abs has the length 1`:                                       travel(map[string]big.Int{"a": *big.NewInt(1)}),
		"state.User.username is":                                                travel(url.URL{User: url.User("ann")}),
		"state[0] is a pointer, and comes back as nil":                          travel([]*[]int{new([]int)}),
		`state[0].V is "7"`:                                                     travel([]event{{V: 7}}),
		"state[0] is in the zone CEST":                                          travel([]time.Time{summer}),
		"state[0].Time is in the zone CEST":                                     travel([]event{{Time: summer}}),
		`state["1970-01-01 02:00:05 +0200 CEST"]`:                               travel(map[time.Time]int{summer: 1}),
		`state[0] is "[1, 2]"`:                                                  travel([]json.RawMessage{[]byte("[1, 2]")}),
	} {
		if !strings.HasPrefix(fmt.Sprint(got.err), want) {
			t.Errorf("want %q, got %q, %v", want, got.data, got.err)
		}
	}
}

func TestSharedMemoryIsRefused(t *testing.T) {
	type shop struct {
		Items    []inner
		Newest   *inner
		Old, New map[string]int `json:",omitempty"`
	}
	items := []inner{{1}, {2}}
	empty := map[string]int{}
	prices := map[string]int{"a": 1}
	for name, got := range map[string]trip{
		"two pointers":        travel([]*inner{&items[0], &items[0]}),
		"two slices":          travel([][]inner{items, items[1:]}),
		"spare capacity":      travel([][]inner{items, items[:0]}),
		"a pointer to a part": travel(shop{Items: items, Newest: &items[1]}),
		"one map":             travel(shop{Old: prices, New: prices}),
		"one omitted map":     travel(shop{Old: empty, New: empty}),
	} {
		if text := fmt.Sprint(got.err); !strings.Contains(text, " shares its memory") || strings.HasPrefix(text, "state ") {
			t.Errorf("%s: %q, %v", name, got.data, got.err)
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
		t.Error(err)
	}
	if got := travel(*state.Next); got.err != nil {
		t.Errorf("one level less: %v", got.err)
	}
}

func TestOmittedMapComesBackEmpty(t *testing.T) {
	type maps struct {
		Made, Nil map[string]int `json:",omitempty"`
	}
	state := struct{ In *maps }{&maps{Made: map[string]int{"deleted": 1}}}
	err := New(&state).Decode([]byte(`{"In":{}}`), &state, false)
	if err != nil || !reflect.DeepEqual(state.In, &maps{Made: map[string]int{}}) {
		t.Errorf("%#v, %v", state.In, err)
	}
}

func TestOmittedZeroOutlastsTheRemovalOfItsOption(t *testing.T) {
	type before struct {
		Armed bool `json:",omitempty"`
		In    struct {
			Limit *int  `json:",omitempty"`
			Last  inner `json:",omitzero"`
		}
	}
	type after struct {
		Armed bool
		In    struct {
			Limit *int
			Last  inner
		}
		New int
	}
	first := before{Armed: true}
	first.In.Limit = new(60)
	first.In.Last = inner{1}
	data, err := New(&first).Encode(&before{})
	got := after{Armed: true, New: 1}
	got.In.Limit = new(60)
	got.In.Last = inner{1}
	if err := errors.Join(err, New(&got).Decode(data, &got, false)); err != nil || got != (after{New: 1}) {
		t.Errorf("%s gives %+v, %v", data, got, err)
	}
}

func TestNewMethodsDoNotTakeAnEscapeForData(t *testing.T) {
	for _, value := range []any{math.Inf(1), 5, "\xff"} {
		stored := travel([][]any{{value}})
		var got []json.RawMessage
		if err := New(&got).Decode(stored.data, &got, true); !strings.Contains(fmt.Sprint(err), "state[0] has an escape") {
			t.Errorf("%s gives %s, %v", stored.data, got, err)
		}
	}
}

func TestFirstStateNeedsNoEscapes(t *testing.T) {
	state := map[string]any{"limit": 60}
	if data, err := New(&state).EncodeFirst(&state); !strings.Contains(fmt.Sprint(err), `state["limit"] has the type int, and comes back as float64`) {
		t.Errorf("%s, %v", data, err)
	}
	state["limit"] = math.Inf(1)
	if _, err := New(&state).EncodeFirst(&state); err != nil {
		t.Errorf("a state without plain JSON: %v", err)
	}
}

func TestNewFieldWithTheTagsOfGo127GetsItsFirstValue(t *testing.T) {
	type state struct {
		In   inner `json:",embed"`
		Temp int   `json:"temp°C"`
	}
	var got state
	if err := New(&state{inner{1}, 20}).Decode([]byte(`{}`), &got, false); err != nil || got != (state{inner{1}, 20}) {
		t.Errorf("%+v, %v", got, err)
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
		err := c.Decode([]byte(`{"NAME":0,"Keys":{},"Settings":{"Old":0},"Pointer":{"Old":0},"Gone":null}`), &got, false)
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
		"sums":     func() ([]byte, error) { Sums(&values, false); return nil, nil },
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
