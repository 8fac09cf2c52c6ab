package places

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// maxSettingFiles is the number of configuration files that are read for one unit.
const maxSettingFiles = 200

// absolutePath matches a path up to its first variable or wildcard, but no part of a URL or of a longer word.
var absolutePath = lazy.Regexp(`(?:^|[\s="'>,\[(]|:)(/[^\s"'<>,;:()\[\]{}$%*?\\/][^\s"'<>,;:()\[\]{}$%*?\\]*)`)

// namedPaths returns the absolute paths in a text, without those in comments.
func namedPaths(text string) (paths []string) {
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

// addNamed adds the folders that the command line and the configuration name.
func (s *search) addNamed() {
	var settings []string
	for _, p := range namedPaths(strings.Join(s.trace.Words, "\n")) {
		p = s.resolve(p)
		if s.kind(p) != File {
			s.addIfFolder(p)
			continue
		}
		if !fspath.WithinAny(p, softwareTrees...) {
			s.addWorkDir(path.Dir(p))
		}
		if fspath.Within(p, "/etc") || hasSuffix(p, settingSuffixes) {
			settings = append(settings, p)
		}
	}
	for _, p := range slices.Concat(s.list("/etc"), s.list("/etc/default")) {
		if s.alike(p) {
			settings = append(settings, p)
		}
	}
	for _, folder := range s.paths {
		if isCommon(folder) || s.code[folder] {
			continue
		}
		if fspath.Within(folder, "/etc") {
			settings = append(settings, folder)
			continue
		}
		for _, p := range s.list(folder) {
			if hasSuffix(p, settingSuffixes) {
				settings = append(settings, p)
			}
		}
	}
	s.readSettings(settings)
}

func (s *search) readSettings(tops []string) {
	read := map[string]bool{}
	for _, top := range tops {
		s.walk(s.resolve(top), maxSettingFiles, unused, func(file string, _ fs.FileInfo) {
			if read[file] || len(read) == maxSettingFiles {
				return
			}
			read[file] = true
			for _, p := range namedPaths(s.text(file)) {
				s.addIfFolder(s.resolve(p))
			}
		})
	}
}

// unused reports whether a file among the settings is a sample or an old version. Links in sites-enabled
// and the like lead to the available files that count.
func unused(p string) bool {
	return hasSuffix(p, []string{"~", ".bak", ".orig", ".example", ".sample", ".dpkg-dist", ".dpkg-old", ".ucf-dist", "readme", "-available"})
}

func (s *search) addIfFolder(p string) {
	if isCommon(p) || service.CheckSystemFolders(p) != nil {
		return
	}
	if s.kind(p) == Folder || s.mounts.Of(p).Remote() {
		s.add(p, Named)
	}
}
