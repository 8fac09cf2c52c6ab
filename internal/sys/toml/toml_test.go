package toml

import (
	"strings"
	"testing"
)

// samples has valid texts with the number of their parts.
var samples = map[string]int{
	"a.b.c = 1":                      3,
	"[a.b]\nc = 1":                   3,
	"a = [[[1, 2, 3]]]":              4,
	"a = {b = {c = 1}}":              5,
	"# it's a.b = [\na = 1 # {":      1,
	`"a.#".'b.#' = "[{="`:            2,
	`a = ["\".", "\\", '\', "", []]`: 3,
	"a = [\"\"\"\n.\".\"\"\"\", []]": 3,
	"a = ['''\n.'.\\'''', []]":       3,
	`a = ["""\""".""", """""", []]`:  3,
}

func TestLimitCountsOnlyStructure(t *testing.T) {
	for text, parts := range samples {
		if _, err := Decode(text, parts, new(any)); err != nil {
			t.Errorf("%q at its limit: %v", text, err)
		}
		if _, err := Decode(text, parts-1, new(any)); err == nil {
			t.Errorf("%q passes a limit of %d", text, parts-1)
		}
	}
}

// If the check and the parser disagreed on the end of a string, keys could hide from the limit.
func FuzzNoKeyHides(f *testing.F) {
	for text := range samples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		const maxParts = 8
		deep := strings.Repeat("z.", maxParts) + "z=1"
		for _, end := range []string{deep, "\n" + deep, ",{" + deep + "}]"} {
			meta, _ := Decode(text+end, maxParts, new(any))
			for _, key := range meta.Keys() {
				if len(key) > maxParts {
					t.Fatalf("%q has the key %s", text+end, key)
				}
			}
		}
	})
}
