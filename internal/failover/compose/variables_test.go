package compose

import (
	"slices"
	"testing"
)

func TestEnvFilesAreFound(t *testing.T) {
	for _, text := range []string{
		"    env_file: db.conf\n    image: other.conf\n",
		"    env_file: [a.env, 'db.conf']\r\n",
		"    env_file:\n      # not other.conf\n      - a.env\n      - \"db.conf\"\n    image: other.conf\n",
		"    env_file:\n      - path: a.env\n        required: false\n      - path: db.conf\n",
	} {
		if words := envFileWords(text); !slices.Contains(words, "db.conf") || slices.Contains(words, "other.conf") {
			t.Errorf("%q: %q", text, words)
		}
	}
}
