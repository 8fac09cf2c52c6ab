package conffile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

// Limits for one part. What lies beyond them makes no difference.
const (
	maxNames      = 1024 // paths that are looked up
	maxNameBytes  = 512
	maxNamedFiles = 64 // files that are read
)

// Program has what AddNamed needs to know beside the part.
type Program struct {
	// Words has its arguments and variables.
	Words []string
	// User is the ID with which a unit starts, or 0 if that is unknown.
	User uint32
}

// anybody is the author of a file that may be a log, and so may have the words of strangers.
const anybody = ^uint32(0)

// mention is a path in a configuration, with the user who owns that configuration.
type mention struct {
	name   string
	author uint32
}

// candidate is a file that a configuration names.
type candidate struct {
	mention
	path, resolved string // on this device
	mount          profile.Mount
	remembered
}

// AddNamed adds the files that the settings of a part name, and those that these name in turn.
func (r *Reader) AddNamed(part *profile.Part, program Program) {
	fstab, _ := os.ReadFile("/etc/fstab") // without a table, all is local
	s := namedSearch{Reader: r, part: part, seen: map[string]bool{}, compared: map[string]bool{}, table: mountTable(), fstab: string(fstab)}
	s.enqueue(NamedPaths(strings.Join(program.Words, "\n")), 0)
	for _, setting := range part.Settings {
		s.compared[setting.Name] = true
		if !Unused(setting.Name) && !Unused(filepath.Dir(setting.Name)) {
			known := r.sums[setting.Name]
			s.enqueue(known.names, known.owner)
		}
	}
	var inputs []candidate
	var doubtful []string
	for i := 0; i < len(s.queue) && s.filesRead < maxNamedFiles; i++ {
		switch c, ok := s.find(s.queue[i]); {
		case !ok:
		case c.isInput(program):
			inputs = append(inputs, c)
			s.enqueue(c.names, c.owner)
		case c.mayBeIncluded():
			doubtful = append(doubtful, c.names...)
		}
		if i == len(s.queue)-1 { // last, so that the paths in a log cannot use up the limits
			s.enqueue(doubtful, anybody)
			doubtful = nil
		}
	}
	host, _ := os.Hostname() // no certificate has the empty name
	for _, c := range withoutDeviceKeys(inputs, host) {
		part.Named = append(part.Named, profile.NamedFile{Name: c.name, Path: c.path, Sum: c.setting.Sum, Modified: c.setting.Modified})
	}
}

type namedSearch struct {
	*Reader
	part      *profile.Part
	table     mounts.Table
	fstab     string
	queue     []mention
	seen      map[string]bool // the names in queue
	compared  map[string]bool // the paths of the part's settings
	filesRead int
}

func (s *namedSearch) enqueue(names []string, author uint32) {
	for _, name := range names {
		if !s.seen[name] && len(s.queue) < maxNames {
			s.seen[name] = true
			s.queue = append(s.queue, mention{name, author})
		}
	}
}

// find reads the text file behind a name, or notes that there is none.
func (s *namedSearch) find(m mention) (c candidate, ok bool) {
	c = candidate{mention: m, path: m.name}
	if s.part.Kind == profile.Container {
		if c.mount = mountOf(s.part.Mounts, m.name); c.mount.Source == "" {
			return c, false // the image has it
		}
		c.path = filepath.Join(c.mount.Source, strings.TrimPrefix(m.name, c.mount.Target))
	}
	if s.compared[c.path] || s.leavesOut(c.path) {
		return c, false
	}
	c.resolved = Resolve(c.path)
	leavesMount := c.mount.Source != "" && !fspath.Within(c.resolved, c.mount.Source) // in the container, the link leads elsewhere
	if leavesMount || s.leavesOut(c.resolved) {
		return c, false
	}
	info, err := os.Stat(c.path)
	if os.IsNotExist(err) {
		s.part.Absent = append(s.part.Absent, profile.NamedFile{Name: c.name, Path: c.path})
	}
	if err != nil || !info.Mode().IsRegular() {
		return c, false
	}
	s.filesRead++
	c.remembered = s.remember(c.path, info, textSum)
	return c, c.setting.Sum != "" && c.setting.Arch == ""
}

func (s *namedSearch) leavesOut(path string) bool {
	if OfDevice(path) && !fspath.WithinAny(path, trustStore, "/var/lib/docker/volumes") { // people keep certificates in both
		return true
	}
	if fspath.WithinAny(path, s.Follows...) {
		return true
	}
	return isLeftover(path) || isShared(path, s.table, s.fstab)
}

// mountOf returns the innermost mount that has a path of a container.
func mountOf(all []profile.Mount, name string) (found profile.Mount) {
	for _, m := range all {
		if fspath.Within(name, m.Target) && len(m.Target) > len(found.Target) {
			found = m
		}
	}
	return found
}

// isInput reports whether a file is known to be something that the program reads. One that the program may write could
// as well be its log or its state. The meaning of /usr, /var and /etc is that of hier(7).
func (c candidate) isInput(program Program) bool {
	switch {
	case fspath.Within(c.resolved, "/usr") && !fspath.Within(c.resolved, "/usr/local"):
		return false // the version of a package stands for it
	case c.pem.present:
		return true
	case !c.authorMayRead():
		return false // or its sum would let members test guesses of any file
	case fspath.WithinAny(c.resolved, "/var", "/usr/local/var"):
		return false
	case c.mount.Source != "":
		return c.mount.ReadOnly
	case c.mode&0o022 != 0:
		return false
	case program.User != 0:
		return c.owner != program.User
	}
	return c.owner == 0 && fspath.WithinAny(c.resolved, "/etc", "/usr/local/etc", "/usr/local/bin", "/usr/local/sbin")
}

// mayBeIncluded reports whether the names in a file count, although the file is not known to be input.
func (c candidate) mayBeIncluded() bool {
	return c.authorMayRead() && !fspath.WithinAny(c.resolved, "/var", "/usr/local/var")
}

func (c candidate) authorMayRead() bool {
	return slices.Contains([]uint32{0, c.owner}, c.author) || c.mode&0o004 != 0
}

// namesIn returns the paths that a Reader remembers of a text. Those in a script need not be the program's.
func namesIn(text string) (names []string) {
	if strings.HasPrefix(text, "#!") {
		return nil
	}
	for _, name := range NamedPaths(text) {
		if len(names) == maxNames {
			break
		}
		if len(name) <= maxNameBytes && !slices.Contains(names, name) {
			names = append(names, strings.Clone(name)) // or it would keep the whole text in memory
		}
	}
	return names
}
