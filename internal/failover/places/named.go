package places

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// maxSettingFiles is the number of configuration files that are read for one unit.
const maxSettingFiles = 200

// addNamed adds the folders that the command line and the configuration name.
func (s *search) addNamed() {
	var settings []string
	for _, p := range conffile.NamedPaths(strings.Join(s.trace.Words, "\n")) {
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
		packaged := fspath.WithinAny(p, softwareTrees...) && !fspath.Within(p, "/usr/local")
		if info := s.stat(p); info != nil && !packaged && s.isScript(p, info) {
			s.readScript(p)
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

// readScript finds the data of a person's script, which seldom keeps a file open.
func (s *search) readScript(script string) {
	for _, p := range conffile.NamedPaths(s.text(script)) {
		p = s.resolve(p)
		if s.kind(p) != File {
			s.addIfFolder(p)
		} else if info := s.stat(p); info != nil && info.Mode()&0o111 == 0 && s.mayBeOutput(p, info) && !fspath.WithinAny(p, softwareTrees...) {
			s.add(s.folderOf(p), Named)
		}
	}
}

func (s *search) readSettings(tops []string) {
	read := map[string]bool{}
	for _, top := range tops {
		s.walk(s.resolve(top), maxSettingFiles, conffile.Unused, func(file string, _ fs.FileInfo) {
			if read[file] || len(read) == maxSettingFiles {
				return
			}
			read[file] = true
			for _, p := range conffile.NamedPaths(s.text(file)) {
				s.addIfFolder(s.resolve(p))
			}
		})
	}
}

func (s *search) addIfFolder(p string) {
	if isCommon(p) || failover.CheckSystemFolders(p) != nil {
		return
	}
	if s.kind(p) == Folder || s.mounts.Of(p).Remote() {
		s.add(p, Named)
	}
}
