package fence

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/client/held"
)

func TestGuardSparesOneUnitForAWhile(t *testing.T) {
	const unit, container = "wg-quick@wg0.service", "docker-1f.scope"
	all := []string{".", unit, container}
	for what, c := range map[string]struct {
		then   func(Gate) error
		killed []string // "." is the whole slice
	}{
		"in time":              {func(Gate) error { return nil }, []string{container}},
		"too late":             {func(g Gate) error { return g.Spare(unit, held.Now()) }, []string{"."}},
		"ended":                {Gate.SpareNone, []string{"."}},
		"another unit":         {func(g Gate) error { return g.Spare("b.service", held.Now()+hour) }, []string{unit, container}},
		"after the next lease": {func(g Gate) error { return g.Open(2, held.Now()) }, []string{"."}},
		"a damaged file":       {func(g Gate) error { return replace(g.sparedFile(), unit) }, []string{"."}},
	} {
		gate := Gate(t.TempDir())
		slice := Slice(t.TempDir())
		for _, group := range all {
			must(t, os.MkdirAll(slice.file(group), 0o700))
			must(t, replace(slice.file(filepath.Join(group, "cgroup.events")), "populated 1"))
			must(t, replace(slice.file(filepath.Join(group, "cgroup.kill")), ""))
		}
		must(t, gate.Spare(unit, held.Now()+hour))
		must(t, c.then(gate))
		if next := enforce(gate, slice); next == 0 || next > held.Now()+guardPoll {
			t.Errorf("%s: the guard does not look again soon", what)
		}
		killed := slices.DeleteFunc(slices.Clone(all), func(group string) bool {
			text, err := os.ReadFile(slice.file(filepath.Join(group, "cgroup.kill")))
			must(t, err)
			return len(text) == 0
		})
		if !slices.Equal(killed, c.killed) {
			t.Errorf("%s: %q are killed, want %q", what, killed, c.killed)
		}
	}
}
