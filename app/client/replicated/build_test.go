package replicated

import "testing"

func TestKinshipOfBuilds(t *testing.T) {
	own := build{program: 1, recipe: 1, binary: 1}
	committed := build{program: 1, recipe: 1, binary: 1, commit: 1}
	for what, c := range map[string]struct {
		own, other  build
		onOneDevice bool
		want        kinship
	}{
		"one binary":                     {own, own, false, sameSource},
		"an edit":                        {own, build{program: 1, recipe: 1, binary: 2}, false, changedSource},
		"another platform":               {own, build{program: 1, recipe: 2, binary: 2}, false, unknownSource},
		"other flags on this device":     {own, build{program: 1, recipe: 2, binary: 2}, true, changedSource},
		"another program on this device": {own, build{program: 2, recipe: 1, binary: 2}, true, unknownSource},
		"one commit on two platforms":    {committed, build{program: 1, recipe: 2, binary: 2, commit: 1}, false, sameSource},
		"two commits on two platforms":   {committed, build{program: 1, recipe: 2, binary: 2, commit: 2}, false, changedSource},
		"an edit with the same code":     {build{code: 1, binary: 1}, build{code: 1, binary: 2}, true, sameSource},
		"one binary with other code":     {build{code: 1, binary: 1}, build{code: 2, binary: 1}, true, changedSource},
		"a program in another language":  {own, parseBuild("v2"), true, unknownSource},
	} {
		if got := c.own.kinship(parseBuild(c.other.String()), c.onOneDevice); got != c.want {
			t.Errorf("%s: %d, want %d", what, got, c.want)
		}
	}
}
