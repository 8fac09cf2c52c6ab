package replica

import (
	"testing"
	"time"
)

func TestProgramStopsWhenItsSuccessorIsNear(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		standing
		near bool
	}{
		"caught up":               {standing{s, s / 2, true, true, true}, true},
		"no version since":        {standing{s / 10, s / 2, true, true, true}, false},
		"far behind":              {standing{20 * s, 5 * s, true, true, true}, false},
		"journal not replayed":    {standing{s, s / 2, false, true, true}, false},
		"dies while it is behind": {standing{15 * s, 20 * s, false, false, true}, false},
		"silent, lacks nothing":   {standing{s, s / 2, false, false, true}, true},
		"holder has no versions":  {standing{s, 20 * s, false, true, false}, true},
		"no versions, no stream":  {standing{s, 20 * s, false, false, false}, false},
		"never catches up":        {standing{120 * s, 5 * s, true, true, true}, true},
	} {
		if got := c.standing.near(time.Minute); got != c.near {
			t.Errorf("%s: %t", name, got)
		}
	}
}
