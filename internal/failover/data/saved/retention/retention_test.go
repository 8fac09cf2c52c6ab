package retention

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestDecide(t *testing.T) {
	const old = MaxAge + 1
	three := []State{{Size: 10}, {Size: 10}, {Size: 10}}
	for name, c := range map[string]struct {
		states []State
		short  Shortage
		want   map[uint64]Cause
	}{
		"age":                                     {states: []State{{Age: old}, {Age: MaxAge}, {}}, want: map[uint64]Cause{1: Expired}},
		"age spares the newest":                   {states: []State{{Age: old}, {Age: old}, {Kept: true}}, want: map[uint64]Cause{1: Expired}},
		"and the newest sound one":                {states: []State{{Age: old}, {Age: old, Weak: true}, {Age: old, Weak: true}}, want: map[uint64]Cause{2: Expired}},
		"kept":                                    {states: []State{{Age: old, Kept: true}}, short: Shortage{99, Urgent, nil}},
		"no more than needed":                     {three, Shortage{10, Urgent, nil}, map[uint64]Cause{1: NoRoom}},
		"room spares the newest":                  {three, Shortage{99, Tidy, nil}, map[uint64]Cause{1: NoRoom, 2: NoRoom}},
		"no loss without a gain":                  {three, Shortage{999, Tidy, nil}, nil},
		"and the way back from a restore":         {[]State{{Size: 9, Unique: true}, {Size: 9}, {}}, Shortage{50, Tidy, nil}, map[uint64]Cause{2: NoRoom}},
		"and the way back from a removal":         {[]State{{Size: 9, Guards: true}, {Size: 9}, {}}, Shortage{50, Tidy, nil}, map[uint64]Cause{2: NoRoom}},
		"until a program needs the room":          {[]State{{Size: 9, Guards: true}, {Size: 9}, {}}, Shortage{9, Pressing, nil}, map[uint64]Cause{1: NoRoom}},
		"the largest removal outlasts the newest": {three, Shortage{99, Pressing, []uint64{1}}, map[uint64]Cause{2: NoRoom, 3: NoRoom}},
		"unless it is urgent":                     {three, Shortage{99, Urgent, nil}, map[uint64]Cause{1: NoRoom, 2: NoRoom, 3: NoRoom}},
		"expired room counts":                     {[]State{{Age: old, Size: 10}, {}, {}}, Shortage{10, Urgent, nil}, map[uint64]Cause{1: Expired}},
	} {
		for i := range c.states {
			c.states[i].Number = uint64(i + 1)
		}
		if got := Decide(c.states, c.short); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestThinningTakesRoutineAndClosePoints(t *testing.T) {
	var states []State
	age := MaxAge
	for n := range uint64(MaxPoints + 2) {
		if n != 300 && n != 301 {
			age -= time.Minute
		}
		states = append(states, State{Number: n, Age: age, Routine: n == 0 || n == 500 || n == MaxPoints})
	}
	if got := Decide(states, Shortage{}); !maps.Equal(got, map[uint64]Cause{300: Thinned, 500: Thinned}) {
		t.Error(got)
	}
}

// A program that removes a temporary file every few minutes makes more points in a week than a device may have.
func TestThinningLeavesTheWayBackFromARemoval(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		mistake := 1 + random.Uint64N(MaxPoints)
		var states []State
		for n := range uint64(2 * MaxPoints) {
			s := State{Number: n, Age: MaxAge - time.Duration(n)*5*time.Minute, Guards: true, Data: random.Int64N(1 << 20)}
			if n <= mistake {
				s.Data += 1 << 30
			}
			states = append(states, s)
		}
		if ends := Decide(states, Shortage{}); len(ends) != MaxPoints || ends[mistake] != 0 {
			t.Errorf("seed %d: %d points end, and the one before the mistake for the cause %d", seed, len(ends), ends[mistake])
		}
	}
}

func TestUnreplaced(t *testing.T) {
	const present = 10
	for name, c := range map[string]struct {
		data []int64
		want []uint64
	}{
		"temporary files":         {[]int64{12, 12, 12}, []uint64{2}},
		"two mistakes among them": {[]int64{12, 90, 12, 30, 12, 12}, []uint64{1, 3, 5}},
		"the data has regrown":    {[]int64{8, present}, nil},
	} {
		var states []State
		for i, data := range c.data {
			states = append(states, State{Number: uint64(i), Guards: true, Data: data})
		}
		var got []uint64
		for _, p := range Unreplaced(states, present) {
			got = append(got, p.Number)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestLimits(t *testing.T) {
	for d, want := range map[Device]Limits{
		{Free: 1600, Capacity: 9000}:                           {800, 700, 600, 9000},
		{Free: 600, Points: 1000, Capacity: 9000}:              {800, 700, 600, 9000},
		{Free: -50, Points: 10, Capacity: 9000}:                {Catalog: 9000},
		{Free: 9000, Points: 160, Capacity: 400, Content: 800}: {80, 70, 300, -400},
	} {
		if got := LimitsOf(d); got != want {
			t.Errorf("%+v: %+v, want %+v", d, got, want)
		}
	}
}
