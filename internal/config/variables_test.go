package config

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestEveryVariableOfTheManualIsAccepted(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages: %v", err)
	}
	variable := regexp.MustCompile(envPrefix + `[A-Z_]*[A-Z]`)
	known := map[string]bool{}
	for _, s := range Accepted() {
		known[s.EnvName()] = true
	}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range variable.FindAllString(string(text), -1) {
			var l loader
			if !known[name] {
				l.readEnv(map[string]string{name: "x"})
			}
			if l.errs != nil {
				t.Errorf("%s: %v", page, l.errs)
			}
		}
	}
}
