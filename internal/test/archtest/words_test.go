package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// maxPronouns is the limit of pronouns without a noun in 1,000 words. A reader has to guess their
// subject. The best projects of the field stay below 1.
const maxPronouns = 2

var (
	wordPattern    = regexp.MustCompile(`[A-Za-z']+`)
	pronounPattern = regexp.MustCompile(`(?i)\b(who|whom|whose|whoever|what|whatever|nobody|somebody)\b`)
)

// checkWords reports a text with too many pronouns. A short text may have one.
func checkWords(t *testing.T, name, text string) {
	t.Helper()
	words, pronouns := len(wordPattern.FindAllString(text, -1)), pronounPattern.FindAllString(text, -1)
	if words == 0 {
		t.Errorf("%s has no words", name)
	}
	if len(pronouns) > 1 && 1000*len(pronouns) > maxPronouns*words {
		t.Errorf("%s has %d pronouns without a noun in %d words, more than %d of 1,000; name the subject instead of %q",
			name, len(pronouns), words, maxPronouns, pronouns)
	}
}

// TestPlainWords checks the pages, and the comments of each package.
func TestPlainWords(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(root, "docs/*.md"))
	if err != nil || len(pages) < 10 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	var all strings.Builder
	for _, page := range append(pages, filepath.Join(root, "README.md"), filepath.Join(root, "ARCHITECTURE.md")) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	checkWords(t, "the documentation", all.String())

	sources, err := load()
	if err != nil {
		t.Fatal(err)
	}
	comments := map[string]string{}
	for _, s := range sources {
		for _, group := range s.file.Comments {
			comments[s.dir] += group.Text() + "\n"
		}
	}
	for dir, text := range comments {
		checkWords(t, "package "+dir, text)
	}
}
