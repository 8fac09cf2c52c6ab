package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Without the option, a failover undoes what a person edits between `systemctl stop` and `start`.
func TestExamplesWithDataWaitAfterAStop(t *testing.T) {
	t.Parallel()
	example := regexp.MustCompile(`service add [\w@.-]+ [^\n"#\\\x60]*`)
	hasData := regexp.MustCompile(`--data[ =]\S`)
	found := 0
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if slices.Contains([]string{".git", "integration", "bench", "testdata", "node_modules"}, filepath.Base(path)) && entry.IsDir() {
			return fs.SkipDir
		}
		if !slices.Contains([]string{".md", ".go", ".html", ".yml"}, filepath.Ext(path)) || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, line := range example.FindAllString(string(text), -1) {
			hasUnit := strings.Contains(line, "--unit") || !strings.Contains(line, "--compose")
			if !hasUnit || !hasData.MatchString(line) {
				continue
			}
			found++
			if !strings.Contains(line, "--on-stop wait") {
				t.Errorf("%s lacks --on-stop wait: %s", path, line)
			}
		}
		return err
	})
	if err != nil || found < 15 {
		t.Errorf("%d examples were found: %v", found, err)
	}
}
