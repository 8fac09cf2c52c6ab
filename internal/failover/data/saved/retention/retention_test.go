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
		"a point beyond MaxAge expires": {
			states: []State{{Age: old}, {Age: MaxAge}, {}},
			want:   map[uint64]Cause{1: Expired},
		},
		"age spares the newest": {
			states: []State{{Age: old}, {Age: old}, {Kept: true}},
			want:   map[uint64]Cause{1: Expired},
		},
		"age spares the newest point that is not weak": {
			states: []State{{Age: old}, {Age: old, Weak: true}, {Age: old, Weak: true}},
			want:   map[uint64]Cause{2: Expired},
		},
		"a kept state never ends": {
			states: []State{{Age: old, Kept: true}},
			short:  Shortage{Bytes: 99, Level: Urgent},
		},
		"a shortage ends no more than it needs": {
			states: three,
			short:  Shortage{Bytes: 10, Level: Urgent},
			want:   map[uint64]Cause{1: NoRoom},
		},
		"tidying spares the newest": {
			states: three,
			short:  Shortage{Bytes: 99, Level: Tidy},
			want:   map[uint64]Cause{1: NoRoom, 2: NoRoom},
		},
		"no point ends for less than an eighth of the shortage": {
			states: three,
			short:  Shortage{Bytes: 999, Level: Tidy},
		},
		"tidying spares the newest unique point": {
			states: []State{{Size: 9, Unique: true}, {Size: 9}, {}},
			short:  Shortage{Bytes: 50, Level: Tidy},
			want:   map[uint64]Cause{2: NoRoom},
		},
		"tidying spares the point before a removal": {
			states: []State{{Size: 9, BeforeRemoval: true}, {Size: 9}, {}},
			short:  Shortage{Bytes: 50, Level: Tidy},
			want:   map[uint64]Cause{2: NoRoom},
		},
		"a program ends the point before a removal": {
			states: []State{{Size: 9, BeforeRemoval: true}, {Size: 9}, {}},
			short:  Shortage{Bytes: 9, Level: Pressing},
			want:   map[uint64]Cause{1: NoRoom},
		},
		"a spared point outlasts the newest": {
			states: three,
			short:  Shortage{Bytes: 99, Level: Pressing, Spared: []uint64{1}},
			want:   map[uint64]Cause{2: NoRoom, 3: NoRoom},
		},
		"an urgent shortage ends all points": {
			states: three,
			short:  Shortage{Bytes: 99, Level: Urgent},
			want:   map[uint64]Cause{1: NoRoom, 2: NoRoom, 3: NoRoom},
		},
		"an expired point relieves the shortage": {
			states: []State{{Age: old, Size: 10}, {}, {}},
			short:  Shortage{Bytes: 10, Level: Urgent},
			want:   map[uint64]Cause{1: Expired},
		},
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
	// Two points must go. Point 500 is the only routine one that is neither the oldest nor recent, and the neighbours
	// of point 300 have the same age.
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
			s := State{Number: n, Age: MaxAge - time.Duration(n)*5*time.Minute, BeforeRemoval: true, Data: random.Int64N(1 << 20)}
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
			states = append(states, State{Number: uint64(i), BeforeRemoval: true, Data: data})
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
	for name, c := range map[string]struct {
		device Device
		want   Limits
	}{
		// Most is half of the room. Goal is seven eighths of Most, and Copy is three quarters.
		"no points yet": {
			device: Device{Free: 1600, Capacity: 9000},
			want:   Limits{Most: 800, Goal: 700, Copy: 600, Catalog: 9000},
		},
		"the room of the points counts as free": {
			device: Device{Free: 600, Points: 1000, Capacity: 9000},
			want:   Limits{Most: 800, Goal: 700, Copy: 600, Catalog: 9000},
		},
		"the reserve is in use": {
			device: Device{Free: -50, Points: 10, Capacity: 9000},
			want:   Limits{Catalog: 9000},
		},
		// Only half of the content fits into the memory, so the points must shrink to half.
		"the catalog exceeds its memory": {
			device: Device{Free: 9000, Points: 160, Capacity: 400, Content: 800},
			want:   Limits{Most: 80, Goal: 70, Copy: 300, Catalog: -400},
		},
	} {
		if got := LimitsOf(c.device); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
