package tree

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// Layout says which files are replicated.
type Layout struct {
	Dirs []string // absolute, and without symbolic links
	// Exclude has patterns of path.Match. One with a slash matches the path within a folder, any other
	// the last name.
	Exclude []string
	Owners  Ownership
}

// alwaysExcluded has the directories of fsck and of edgeraft.
var alwaysExcluded = []string{"lost+found", ".edgeraft"}

// Shape describes what must be equal on all devices. The paths may differ, but the last names of several
// folders may not, or a changed order would swap their content.
func (l Layout) Shape() string {
	var words []string
	for _, dir := range l.Dirs {
		words = append(words, "--data .../"+path.Base(dir))
	}
	if len(words) == 1 {
		words[0] = "--data FOLDER"
	}
	for _, pattern := range slices.Sorted(slices.Values(l.Exclude)) {
		words = append(words, "--exclude "+pattern)
	}
	return strings.ToValidUTF8(strings.Join(words, " "), "?")
}

// Difference tells a person how the Shape of the holder differs from that of l.
func (l Layout) Difference(holder string) string {
	ownData, ownPatterns := splitShape(l.Shape())
	data, patterns := splitShape(holder)
	var parts []string
	if data != ownData {
		parts = append(parts, fmt.Sprintf("this device has --data %s, but the holder has %s", strings.Join(l.Dirs, " --data "), describeFolders(data)))
	}
	if patterns != ownPatterns {
		const none = "no --exclude"
		parts = append(parts, fmt.Sprintf("this device has %s, but the holder has %s", cmp.Or(ownPatterns, none), cmp.Or(patterns, none)))
	}
	return strings.ToValidUTF8(strings.Join(parts, "; "), "?")
}

func splitShape(shape string) (data, patterns string) {
	data, _, _ = strings.Cut(shape, " --exclude ")
	return data, strings.TrimPrefix(shape[len(data):], " ")
}

func describeFolders(data string) string {
	names := strings.Split(" "+data, " --data .../")[1:]
	if len(names) == 0 {
		return "one folder"
	}
	return fmt.Sprintf("%d folders, in this order: %s", len(names), strings.Join(names, ", "))
}

// Excludes reports whether a pattern matches a path, given that none matches its directory.
func (l Layout) Excludes(p string) bool {
	_, within, ok := strings.Cut(p, "/")
	if !ok {
		return false
	}
	return slices.Contains(alwaysExcluded, within) || strings.HasPrefix(within, storage.TrialPrefix) || slices.ContainsFunc(l.Exclude, func(pattern string) bool {
		pattern = strings.TrimSuffix(pattern, "/")
		subject := within
		if !strings.Contains(pattern, "/") {
			subject = path.Base(within)
		}
		matches, _ := path.Match(strings.TrimPrefix(pattern, "/"), subject) // Check has seen the pattern
		return matches
	})
}
