package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/config"
)

var tomlExample = regexp.MustCompile("(?s)```toml\n(.*?)```")

// A reader appends an example to the packaged file, which may have other examples at its end already.
func TestExamplesOfConfigurationCanBeAppended(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	examples := 0
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range tomlExample.FindAllSubmatch(text, -1) {
			examples++
			path := filepath.Join(t.TempDir(), "edgeraft.toml")
			file := slices.Concat(defaultFile(), match[1], []byte("max_voters = 3\n"))
			if err := os.WriteFile(path, file, 0o600); err != nil {
				t.Fatal(err)
			}
			if _, _, err := config.Load(config.Source{Host: packaged, File: path}); err != nil {
				t.Errorf("%s: %v", filepath.Base(page), err)
			}
		}
	}
	if examples == 0 {
		t.Error("the manual has no example of configuration")
	}
}
