package conffile

import (
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// absolutePath matches a path up to its first variable or wildcard, but no part of a URL or of a longer word.
var absolutePath = lazy.Regexp(`(?:^|[\s="'>,\[(]|:)(/[^\s"'<>,;:()\[\]{}$%*?\\/][^\s"'<>,;:()\[\]{}$%*?\\]*)`)

// NamedPaths returns the absolute paths in a text, without those in comments.
func NamedPaths(text string) (paths []string) {
	for _, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(strings.TrimSpace(line), "#")
		if strings.HasPrefix(line, ";") || strings.HasPrefix(line, "//") {
			continue
		}
		for _, match := range absolutePath().FindAllStringSubmatchIndex(line, -1) {
			first := line[match[2]:match[3]]
			paths = append(paths, path.Clean(first))
			// Some formats allow spaces without quotes.
			rest, _, _ := strings.Cut(line[match[2]:], `"`)
			if rest = strings.TrimSpace(rest); strings.HasPrefix(rest, first+" ") {
				paths = append(paths, path.Clean(rest))
			}
		}
	}
	return paths
}

var unusedEnds = strings.Fields("~ .bak .orig .example .sample .dpkg-dist .dpkg-old .ucf-dist readme -available")

// Unused reports whether a file among the settings is a sample or an old version. Links in sites-enabled
// and the like lead to the available files that count.
func Unused(p string) bool {
	p = strings.ToLower(p)
	return slices.ContainsFunc(unusedEnds, func(end string) bool { return strings.HasSuffix(p, end) })
}
