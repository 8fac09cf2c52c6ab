package archtest

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	linkPattern    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headingPattern = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	blockPattern   = regexp.MustCompile("(?ms)^```.*?^```$")
	notInAnchor    = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// packaged reports whether the Debian package has a file. The package keeps the paths of the files
// below its documentation directory (scripts/package.sh).
func packaged(name string) bool {
	return slices.Contains([]string{"README.md", "ARCHITECTURE.md", "CHANGELOG.md"}, name) || strings.HasPrefix(name, "docs/")
}

// anchors returns the headings of a page in the form that links use.
func anchors(page string) []string {
	var out []string
	for _, m := range headingPattern.FindAllStringSubmatch(blockPattern.ReplaceAllString(page, ""), -1) {
		out = append(out, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return out
}

// checkLinks returns a complaint for each link to a file or heading that does not exist, in the files of fsys.
func checkLinks(fsys fs.FS, pages []string) (complaints []string, links int, err error) {
	for _, page := range pages {
		text, err := fs.ReadFile(fsys, page)
		if err != nil {
			return nil, 0, err
		}
		for _, m := range linkPattern.FindAllStringSubmatch(blockPattern.ReplaceAllString(string(text), ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			links++
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			there, err := fs.ReadFile(fsys, target)
			switch {
			case err != nil:
				complaints = append(complaints, fmt.Sprintf("%s links to %s: %v", page, m[1], err))
			case anchor != "" && !slices.Contains(anchors(string(there)), anchor):
				complaints = append(complaints, fmt.Sprintf("%s links to %s, but %s has no such heading", page, m[1], target))
			case packaged(page) && !packaged(target):
				complaints = append(complaints, fmt.Sprintf("%s links to %s, which is not in the package", page, m[1]))
			}
		}
	}
	return complaints, links, nil
}

// TestLinks checks all links between pages, in the repository and in the installed package.
func TestLinks(t *testing.T) {
	pages := slices.Sorted(maps.Keys(repositoryFiles(t, isPage)))
	complaints, links, err := checkLinks(os.DirFS(root), pages)
	if err != nil || links < 50 {
		t.Fatalf("%d links on %d pages: %v", links, len(pages), err)
	}
	for _, complaint := range complaints {
		t.Error(complaint)
	}
}

// TestLinksComplain gives checkLinks one good link and three bad ones.
func TestLinksComplain(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"README.md": "[good](code.md#a-heading-of-2-words) [gone](gone.md) [heading](#none)\n# None of these\n",
		"code.md":   "## A heading, of 2 `words`\n```\n[not a link](nowhere)\n```\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	complaints, links, err := checkLinks(os.DirFS(dir), []string{"README.md", "code.md"})
	if err != nil || links != 3 || len(complaints) != 3 {
		t.Errorf("%d links, %v, %q", links, err, complaints)
	}
}
