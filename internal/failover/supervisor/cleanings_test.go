package supervisor

import "testing"

func TestOnlyTheCleaningOfAFullDiskCounts(t *testing.T) {
	c := cleanings{full: map[string]bool{}}
	for i, step := range []struct {
		free uint64
		want int
	}{{1 << 30, 0}, {fullBelow, 0}, {1 << 30, 0}, {0, 0}, {cleanedFrom - 1, 0}, {cleanedFrom, 1}, {1 << 30, 1}} {
		if c.note("/srv", step.free); c.count != step.want {
			t.Errorf("step %d: %d cleanings", i, c.count)
		}
	}
}
