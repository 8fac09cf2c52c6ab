package archive

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// A layout has, for each folder of the service, the directory of the archive that stands for it. It follows from the
// archive and from the paths of the folders alone, so an archive means the same whatever the folders hold.

// ErrLayout means that a person must name the folders within the archive.
var ErrLayout = errors.New("its layout is in doubt")

// givenLayout checks the directories that a person has named for so many folders.
func givenLayout(names []string, folders int) (layout []string, err error) {
	if len(names) > 0 && len(names) != folders {
		return nil, fmt.Errorf("give --folder once for each folder of the service, in the order of --data; it has %d", folders)
	}
	for _, name := range names {
		dir := path.Join("/", name)
		if slices.ContainsFunc(layout, func(other string) bool { return fspath.Overlap(dir, other) }) {
			return nil, fmt.Errorf("--folder %q overlaps another --folder", name)
		}
		layout = append(layout, dir)
	}
	return layout, nil
}

// layout accepts paths that begin at /, at the parent of the folders, or within a single folder.
func (c *contents) layout(places [][]string) ([]string, error) {
	if i := slices.IndexFunc(places, c.liesWithin); i >= 0 {
		return places[i], nil
	}
	single := len(places[0]) == 1
	// `tar -cf FILE .` makes the same archive in the parent as in a folder that has a subfolder of its own name.
	if !single || !c.lists("/") {
		for _, folders := range places {
			if names := lastNames(folders); c.liesWithin(names) {
				return names, nil
			}
		}
	}
	if !single {
		return nil, fmt.Errorf("%w: it has entries outside of the service's folders; name the directory of the archive for each of %s, in that order, with --folder",
			ErrLayout, strings.Join(places[0], ", "))
	}
	if dir := c.candidate(places); dir != "/" {
		name := format.Printable(dir[1:])
		return nil, fmt.Errorf("%w: if %s in the archive stands for %s, add `--folder %s`; if it belongs inside of that folder, add `--folder .`",
			ErrLayout, name, places[0][0], format.Word(name))
	}
	if c.absolute {
		return nil, fmt.Errorf("%w: it has absolute paths outside of %s; name the directory that stands for that folder with --folder", ErrLayout, places[0][0])
	}
	return []string{"/"}, nil
}

// lastNames returns the layout of an archive from the parent of the folders, or nil if two have the same name.
func lastNames(folders []string) (names []string) {
	for _, folder := range folders {
		name := "/" + path.Base(folder)
		if slices.Contains(names, name) {
			return nil
		}
		names = append(names, name)
	}
	return names
}

// liesWithin reports whether the archive has nothing but these directories, and those that lead to them.
func (c *contents) liesWithin(layout []string) bool {
	for name, e := range c.entries {
		inPlace := fspath.WithinAny(path.Dir(name), layout...) || (e.kind == tree.Dir && leadsTo(name, layout))
		if !inPlace {
			return false
		}
	}
	return true
}

func leadsTo(dir string, layout []string) bool {
	return slices.ContainsFunc(layout, func(folder string) bool { return fspath.Within(folder, dir) })
}

// lists reports whether a name has a member of its own.
func (c *contents) lists(name string) bool { return c.entries[name].member != 0 }

// candidate returns a directory that may stand for a single folder just as well as the top of the archive, or else "/".
func (c *contents) candidate(places [][]string) string {
	for _, folders := range places {
		for _, dir := range slices.Concat(folders, lastNames(folders)) {
			if c.entries[dir].kind == tree.Dir {
				return dir
			}
		}
	}
	names := slices.Sorted(maps.Keys(c.entries))
	for _, name := range names {
		parent := path.Dir(name)
		givenByPath := c.lists(name) && !c.lists(parent) // as in `tar -cf FILE home/pi/config etc/hosts`
		deepDir := c.entries[name].kind == tree.Dir && parent != "/"
		if givenByPath && deepDir {
			return name
		}
	}
	return c.commonDir(names)
}

// commonDir returns the deepest directory that has all content. In sorted names, those that lead to it come first.
func (c *contents) commonDir(names []string) (common string) {
	for _, name := range names {
		if !c.liesWithin([]string{name}) {
			break
		}
		common = name
	}
	return common
}
