// Package generated keeps the files up to date that tests make from tables in the source. Such a test has a name
// that begins with TestGenerated. It fails if its file differs, and `make generate` writes the file anew.
package generated

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the generated files anew")

// mark is the line of a page below which nobody edits by hand.
const mark = "<!-- The rest of this page is generated from the source: make generate -->\n"

// File checks that a file has the given content.
func File(t *testing.T, path, content string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(path); string(got) != content {
		t.Errorf("%s is missing or out of date; type: make generate", path)
	}
}

// RestOfPage checks that a page has the given content below its mark.
func RestOfPage(t *testing.T, path, content string) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	byHand, _, found := strings.Cut(string(page), mark)
	if !found {
		t.Fatalf("%s lacks the line %s", path, mark)
	}
	File(t, path, byHand+mark+content)
}
