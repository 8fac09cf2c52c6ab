package archtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLibraryPageShowsTheExample(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	page := read("docs/programs/go.md")
	for _, path := range []string{"examples/embed/raftonly/main.go", "examples/embed/raftonly/parts_test.go"} {
		if !strings.Contains(page, "```go\n"+read(path)+"```\n") {
			t.Errorf("docs/programs/go.md has no code block that equals %s", path)
		}
	}
}
