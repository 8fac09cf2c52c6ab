package rafttest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// catchingSeeds maps the name of a bug to its seed.
type catchingSeeds map[string]uint64

func readSeeds(t *testing.T, file string) catchingSeeds {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var seeds catchingSeeds
	if err := json.Unmarshal(text, &seeds); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return seeds
}

func (s catchingSeeds) write(t *testing.T, file string) {
	t.Helper()
	text, err := json.MarshalIndent(s, "", "\t")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, append(text, '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}

// find returns a seed within the bug's limit that catches it, or 0. The stored seed is only a hint,
// because any change of the code may change the events of a seed.
func (s catchingSeeds) find(b bug, catches func(seed uint64) bool) uint64 {
	stored := s[b.name]
	if stored != 0 && stored <= b.seeds && catches(stored) {
		return stored
	}
	for seed := uint64(1); seed <= b.seeds; seed++ {
		if seed != stored && catches(seed) {
			return seed
		}
	}
	return 0
}

func TestStoredSeedIsOnlyAHint(t *testing.T) {
	for name, c := range map[string]struct {
		stored, catching, want uint64
		tried                  []uint64
	}{
		"current":          {stored: 3, catching: 3, want: 3, tried: []uint64{3}},
		"outdated":         {stored: 2, catching: 3, want: 3, tried: []uint64{2, 1, 3}},
		"missing":          {catching: 2, want: 2, tried: []uint64{1, 2}},
		"beyond the limit": {stored: 9, catching: 9, tried: []uint64{1, 2, 3}},
	} {
		file := filepath.Join(t.TempDir(), "seeds.json")
		catchingSeeds{"bug": c.stored}.write(t, file)
		var tried []uint64
		got := readSeeds(t, file).find(bug{name: "bug", seeds: 3}, func(seed uint64) bool {
			tried = append(tried, seed)
			return seed == c.catching
		})
		if got != c.want || !slices.Equal(tried, c.tried) {
			t.Errorf("%s: found %d after %v, want %d after %v", name, got, tried, c.want, c.tried)
		}
	}
}
