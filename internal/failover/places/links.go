package places

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

// stateShelf has the state of programs. A link there is for a program, whatever its name is.
const stateShelf = "/var/lib"

// folderAliases returns the paths with a link that the search has followed to a folder, and those in stateShelf.
func (l *look) folderAliases() map[string]string {
	for _, p := range l.list(stateShelf) {
		l.resolve(p)
	}
	aliases := maps.Clone(l.aliases)
	maps.DeleteFunc(aliases, func(_, target string) bool { return l.kind(target) != Folder })
	return aliases
}

// Links returns the symbolic links and bind mounts by which units may reach these folders or parts of them, each with
// the path to which it leads. None lies in another one, or in a folder.
func Links(parts []Part, folders []string, table mounts.Table) map[string]string {
	all := map[string]string{}
	for _, part := range parts {
		for _, folder := range folders {
			for alias, target := range part.Aliases {
				addOverlap(all, alias, target, folder)
			}
			for _, p := range part.Places {
				if !part.Container && p.Kind == Folder {
					addOverlap(all, p.Path, table.Beside(p.Path, folder), folder)
				}
			}
		}
	}
	links := slices.Collect(maps.Keys(all))
	maps.DeleteFunc(all, func(link, target string) bool {
		return fspath.WithinAny(link, folders...) || below(link, links) || LinkedBySystemd(target)
	})
	return all
}

// LinkedBySystemd reports whether a folder is one of DynamicUser=. Its link appears only with the first start on a device.
func LinkedBySystemd(folder string) bool {
	return fspath.WithinAny(folder, "/var/lib/private", "/var/cache/private", "/var/log/private")
}

// addOverlap records what an alias of target shows of a folder.
func addOverlap(links map[string]string, alias, target, folder string) {
	switch {
	case target == "":
	case fspath.Within(target, folder):
		links[alias] = target
	case fspath.Within(folder, target):
		links[path.Join(alias, strings.TrimPrefix(folder, target))] = folder
	}
}
