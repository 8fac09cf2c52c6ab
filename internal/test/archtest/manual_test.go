package archtest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// pageMention matches a page of the manual where it is no link, as in a message, a unit or a comment.
	pageMention   = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
	releaseNumber = regexp.MustCompile(`(?i)\breleases?\s+(up to\s+)?\d+\.\d`)
)

// repositoryFiles returns the text of the files that keep accepts, by their paths from the root. The data of tests
// is left out, because earlier releases have written much of it.
func repositoryFiles(t *testing.T, keep func(name string) bool) map[string]string {
	t.Helper()
	repository := os.DirFS(root)
	files := map[string]string{}
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "dist" || d.Name() == "testdata") {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() || !keep(name) {
			return nil
		}
		text, err := fs.ReadFile(repository, name)
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func isPage(name string) bool { return path.Ext(name) == ".md" }

// TestMentionedPages checks the pages that messages, units, packaged files and comments name.
func TestMentionedPages(t *testing.T) {
	pages := repositoryFiles(t, isPage)
	mentions := 0
	hasText := func(name string) bool { return !slices.Contains([]string{"", ".png", ".pyc"}, path.Ext(name)) }
	for name, text := range repositoryFiles(t, hasText) {
		for _, mention := range pageMention.FindAllString(text, -1) {
			mentions++
			target, anchor, _ := strings.Cut(mention, "#")
			page, found := pages[target]
			if !found || (anchor != "" && !slices.Contains(anchors(page), anchor)) {
				t.Errorf("%s names %s, which does not exist", name, mention)
			}
		}
	}
	if mentions < 50 {
		t.Errorf("only %d mentions were found", mentions)
	}
}

// TestOnlyUpgradesNameReleases keeps the manual one of today's product.
func TestOnlyUpgradesNameReleases(t *testing.T) {
	aboutUpgrades := []string{"CHANGELOG.md", "docs/operate/upgrading.md", "docs/reference/older-releases.md"}
	for name, text := range repositoryFiles(t, isPage) {
		named := releaseNumber.FindString(text)
		if allowed := slices.Contains(aboutUpgrades, name); allowed && named == "" {
			t.Errorf("%s names no release that this test recognizes", name)
		} else if !allowed && named != "" {
			t.Errorf("%s names %q; move that to one of %v", name, named, aboutUpgrades)
		}
	}
}

// TestIndexHasEveryPage keeps each page within two links of the README, which links to the index.
func TestIndexHasEveryPage(t *testing.T) {
	pages := repositoryFiles(t, isPage)
	for name := range pages {
		below, inManual := strings.CutPrefix(name, "docs/")
		if inManual && below != "README.md" && !strings.Contains(pages["docs/README.md"], "]("+below+")") {
			t.Errorf("docs/README.md has no link to %s", below)
		}
	}
}
