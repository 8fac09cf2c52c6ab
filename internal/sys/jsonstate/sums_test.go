package jsonstate

import (
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"testing"
	"time"
)

type summedItem struct {
	Name string
	Tags []string `json:",omitempty"`
}

type summedState struct {
	Items   map[int]*summedItem
	Order   []float64
	Loose   any
	At      time.Time
	Big     *big.Int
	Raw     []byte
	On      bool
	Failure error
	Scratch int `json:"-"`
}

func someState() *summedState {
	return &summedState{
		Items: map[int]*summedItem{1: {"a", []string{}}, 2: {"b", []string{"x"}}, 3: nil},
		Order: []float64{1, 0.5, math.NaN()},
		Loose: map[string]any{"n": 3, "item": summedItem{Name: "c"}},
		At:    time.Unix(1000, 5).In(time.FixedZone("", 3600)),
		Big:   new(big.Int).Lsh(big.NewInt(1), 80),
		Raw:   []byte("raw"),
	}
}

func TestSumsOutlastASnapshot(t *testing.T) {
	state := someState()
	state.Loose = map[string]any{"n": 3}
	codec := New(new(summedState))
	data, err := codec.Encode(state)
	if err != nil {
		t.Fatal(err)
	}
	var restored summedState
	if err := codec.Decode(data, &restored, false); err != nil {
		t.Fatal(err)
	}
	restored.Scratch = 1
	restored.At = restored.At.UTC()
	if before, after := Sums(state, false), Sums(&restored, false); !maps.Equal(before, after) {
		t.Errorf("before:\n%v\nafter:\n%v", before, after)
	}
}

func TestSumsNameTheFieldThatDiffers(t *testing.T) {
	for want, change := range map[string]func(*summedState){
		"Items.Name string":       func(s *summedState) { s.Items[1].Name, s.Items[2].Name = "b", "a" },
		"Items.Tags list/string":  func(s *summedState) { s.Items[1].Tags = []string{""} },
		"state.Items map/struct":  func(s *summedState) { delete(s.Items, 3) },
		"state.Order list/number": func(s *summedState) { s.Order[0], s.Order[1] = 0.5, 1 },
		"state.Loose interface":   func(s *summedState) { s.Loose.(map[string]any)["item"] = summedItem{Name: "d"} },
		"state.At time":           func(s *summedState) { s.At = s.At.Add(1) },
		"state.Big json":          func(s *summedState) { s.Big.Add(s.Big, big.NewInt(1)) },
		"state.Raw list/number":   func(s *summedState) { s.Raw[0]++ },
		"state.On bool":           func(s *summedState) { s.On = true },
	} {
		state := someState()
		before := Sums(state, false)
		change(state)
		after := Sums(state, false)
		for name := range before {
			if differs := before[name] != after[name]; differs != (name == want) {
				t.Errorf("after a change of %s, %s differs: %v", want, name, differs)
			}
		}
		if _, found := before[want]; !found {
			t.Errorf("%s is not among %v", want, before)
		}
	}
}

// TestSumsAreStored fails if a change would make programs refuse the seals of an earlier release.
func TestSumsAreStored(t *testing.T) {
	data, err := json.Marshal(Sums(someState(), false))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := SumOfSnapshot(data); got != 0x1f77da6fe9a67fc8 {
		t.Errorf("the sums %s have the sum %#x", data, got)
	}
}

func TestCycleHasNoSums(t *testing.T) {
	type node struct{ Left, Right *node }
	var state node
	state.Left = &state
	state.Right = &state
	loose := map[string]any{}
	loose["a"] = loose
	loose["b"] = loose
	if Sums(&state, false) != nil || Sums(&loose, false) != nil {
		t.Error("a cycle has sums")
	}
}

func TestSumOfSnapshotIgnoresOnlyTheOrderOfKeys(t *testing.T) {
	sum, _ := SumOfSnapshot([]byte(`{"a":[1,0],"b":{"x":{}}}`))
	for text, same := range map[string]bool{
		`{"b":{"x":{}}, "a":[1,0]}`: true,
		`{"a":[0,1],"b":{"x":{}}}`:  false,
		`{"a":[1],"b":{"x":{}}}`:    false,
		`{"a":[1,0],"b":{"y":{}}}`:  false,
	} {
		if other, _ := SumOfSnapshot([]byte(text)); (other == sum) != same {
			t.Errorf("%s has the same sum: %v", text, !same)
		}
	}
}
