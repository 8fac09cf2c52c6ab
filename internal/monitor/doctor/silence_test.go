package doctor

import (
	"errors"
	"strings"
	"testing"
)

func TestJudgeSilence(t *testing.T) {
	refused := errors.New("operation not permitted")
	for _, c := range []struct {
		facts Silence
		level Level
		text  string
	}{
		{Silence{supervised: true, root: true}, OK, "packets are dropped, and"},
		{Silence{gate: refused}, OK, "connections are reset"},
		{Silence{supervised: true, gate: refused}, Note, "only root"},
		{Silence{supervised: true, root: true, gate: refused}, Note, "packets are not dropped (operation not permitted)"},
		{Silence{supervised: true, root: true, resets: refused}, Note, "packets are dropped, but"},
		{Silence{resets: refused}, Note, "connections are not reset (operation not permitted)"},
	} {
		if f := judgeSilence(c.facts); f.Level != c.level || !strings.Contains(f.Text, c.text) {
			t.Errorf("%+v: %+v", c.facts, f)
		}
	}
}
