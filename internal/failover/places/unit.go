package places

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// firstPerson is the lowest user ID that Debian gives to people.
const firstPerson = 1000

// search collects the clues about one unit.
type search struct {
	*look
	trace failover.Trace
	names []string     // of the program, in the form of plain
	users map[int]bool // that exist for this program
	homes []string     // of all its users
	paths []string     // in the order in which they were found
	clues map[string]Clue
	code  map[string]bool
}

func (l *look) ofUnit(t failover.Trace, pkg dpkg.Package, open []written) (all []Place) {
	s := search{look: l, trace: t, users: map[int]bool{}, clues: map[string]Clue{}, code: map[string]bool{}}
	s.names = []string{plain(t.Unit), plain(stem(t.Unit)), plain(stem(pkg.Name))}
	s.findUsers()
	s.addDeclared()
	s.addOpen(open)
	s.addShelves()
	s.addWorkDirs()
	s.addPackage(pkg)
	s.addNamed()

	slices.Sort(s.paths)
	for _, found := range s.paths {
		p := Place{Path: found, Clues: s.clues[found], Code: s.code[found]}
		p.Common = isCommon(found) && !(isHome(found) && s.users[s.owner(found)])
		if _, packaged := slices.BinarySearch(pkg.Paths, found); packaged {
			p.Clues |= Packaged
		}
		// One line about the configuration is enough.
		if fspath.Within(found, "/etc") && p.Clues&(Open|State|Owned|Writable|Alike) == 0 {
			continue
		}
		l.fill(&p, open)
		p.Foreign = p.Kind == Folder && !p.Device && !p.Common && p.Clues&(Open|State) == 0 && !l.writesIn(found)
		p.Personal = below(found, []string{"/home", "/root"}) && !s.users[s.owner(found)]
		if program := s.resolve(t.Program); below(program, []string{found}) && s.kind(program) == File && s.text(program) == "" {
			p.Executable = program
		}
		all = append(all, p)
	}
	return all
}

func (s *search) add(p string, clue Clue) {
	if !path.IsAbs(p) {
		return
	}
	p = s.resolve(p)
	if s.clues[p] == 0 {
		if len(s.paths) == maxPlaces {
			return
		}
		s.paths = append(s.paths, p)
	}
	s.clues[p] |= clue
}

func (s *search) alike(p string) bool {
	name := plain(path.Base(p))
	return name != "" && slices.Contains(s.names, name)
}

// findUsers also asks the processes, because many programs start as root and change their user themselves.
func (s *search) findUsers() {
	users := []string{cmp.Or(s.trace.User, "root")}
	for _, pid := range s.trace.Processes {
		if id := s.userOf(pid); !slices.Contains(users, id) {
			users = append(users, id)
		}
	}
	for _, user := range users {
		a, ok := s.account(user)
		if !ok {
			continue
		}
		if !slices.Contains(s.homes, a.home) {
			s.homes = append(s.homes, a.home)
		}
		person := a.id >= firstPerson && strings.HasSuffix(a.shell, "sh") && !s.alike(a.name)
		if !person && !slices.Contains(commonUsers, a.name) {
			s.users[a.id] = true
			s.names = append(s.names, plain(a.name))
		}
	}
}

func (s *search) addDeclared() {
	for _, folder := range s.trace.State {
		s.add(folder, State) // with DynamicUser=, it is a link into /var/lib/private
	}
	for _, folder := range s.trace.Writable {
		s.addUnlessCode(folder, Writable)
	}
}

func (s *search) addOpen(open []written) {
	for _, file := range open {
		if file.layer || transient(path.Base(file.path)) || transient(path.Base(path.Dir(file.path))) {
			continue
		}
		if m := s.mounts.Of(file.path); m.Remote() {
			s.add(m.Point, Open)
		} else if s.kind(file.path) == File && !s.excluded(file.path, path.Dir(file.path)) {
			s.add(s.folderOf(file.path), Open)
		}
	}
}

// folderOf returns the folder that makes a whole with an open file: a database has more files than those
// beside its log. It returns the file itself if that lies among the files of other programs.
func (s *search) folderOf(file string) string {
	folder := path.Dir(file)
	if isCommon(folder) && !s.users[s.owner(folder)] {
		return file
	}
	best := folder
	for ; !isCommon(folder) && !s.hasCode(path.Dir(folder)); folder = path.Dir(folder) {
		above := path.Dir(folder)
		shelved := isShelf(above) && above != "/srv" && above != "/opt" && above != "/var"
		if shelved || s.users[s.owner(folder)] || s.alike(folder) || (isHome(above) && hidden(folder)) {
			best = folder
		}
		if s.mounts.Of(folder).Point == folder {
			break
		}
	}
	if s.hasCode(path.Dir(folder)) && !isCommon(folder) {
		return folder
	}
	return best
}

func hidden(p string) bool { return strings.HasPrefix(path.Base(p), ".") }

// addShelves finds the folders that belong to the program's user, or have its name.
func (s *search) addShelves() {
	all := slices.Clone(shelves)
	for _, home := range s.homes {
		if s.users[s.owner(s.resolve(home))] {
			s.addUnlessCode(home, Owned)
		} else if isHome(home) {
			all = append(all, home)
			for _, shelf := range homeShelves {
				all = append(all, path.Join(home, shelf))
			}
		}
	}
	for _, shelf := range all {
		for _, p := range s.list(s.resolve(shelf)) {
			// /usr has the software of that name.
			alike := s.alike(p) && !fspath.Within(shelf, "/usr")
			if !alike && (len(s.users) == 0 || !s.users[s.owner(p)]) {
				continue
			}
			if s.isOldCopy(p) {
				continue
			}
			if p = s.resolve(p); s.kind(p) != Folder && !s.mounts.Of(p).Remote() {
				continue
			}
			if alike {
				s.addUnlessCode(p, Alike)
			}
			if s.users[s.owner(p)] {
				s.addUnlessCode(p, Owned)
			}
		}
	}
}

// isOldCopy reports whether a folder is named like one that a person has put aside, such as notes.old.
func (s *search) isOldCopy(p string) bool {
	name := path.Base(p)
	if s.alike(p) {
		return false
	}
	return hasSuffix(name, copySuffixes) || (stem(name) != name && s.kind(s.resolve(path.Join(path.Dir(p), stem(name)))) == Folder)
}

func (s *search) addWorkDirs() {
	folders := []string{s.trace.WorkDir}
	for _, pid := range s.trace.Processes {
		// A worker of a file server goes wherever its client is.
		if cwd := s.link(procDir(pid) + "/cwd"); s.Thorough && !slices.Contains(folders, cwd) {
			folders = append(folders, cwd)
		}
	}
	for _, folder := range folders {
		s.addWorkDir(folder)
	}
}

// addWorkDir adds a folder in which the program works, and the folders for data beside it.
func (s *search) addWorkDir(folder string) {
	if !path.IsAbs(folder) || isCommon(folder) {
		return
	}
	folder = s.resolve(folder)
	s.addUnlessCode(folder, Works)
	if above := path.Dir(folder); !isCommon(above) {
		for _, p := range s.list(above) {
			if slices.Contains(dataNames, path.Base(p)) && s.kind(s.resolve(p)) == Folder {
				s.add(p, Works)
			}
		}
	}
}

// hasCode reports whether a folder has the sources of a program. Folders that are meant for state may
// have the same marks, for plug-ins.
func (s *search) hasCode(folder string) bool {
	if isCommon(folder) || hidden(folder) || fspath.WithinAny(folder, "/var/lib", "/etc") {
		return false
	}
	if name := path.Base(folder); name == "src" || name == "bin" {
		return true
	}
	return slices.ContainsFunc(codeMarks, func(mark string) bool { return s.kind(path.Join(folder, mark)) != Missing })
}

// addUnlessCode adds a folder. Of one with sources, it adds the folders that have the usual names for
// data, or have changed while the program ran.
func (s *search) addUnlessCode(folder string, clue Clue) {
	if !path.IsAbs(folder) {
		return
	}
	folder = s.resolve(folder)
	known := s.clues[folder]
	s.add(folder, clue)
	if known != 0 || !s.hasCode(folder) {
		return
	}
	s.code[folder] = true
	for _, p := range s.list(folder) {
		name := path.Base(p)
		if slices.Contains(codeMarks, name) || transient(name) {
			continue
		}
		changed := s.Thorough && !s.trace.Started.IsZero() && s.measure(p).Changed.After(s.trace.Started)
		if kind := s.kind(s.resolve(p)); kind == Folder && (changed || slices.Contains(dataNames, name)) {
			s.add(p, Works)
		} else if kind == File && changed {
			s.code[folder] = false
		}
	}
}

// addPackage adds the package's own folders for variable data.
func (s *search) addPackage(pkg dpkg.Package) {
	for _, p := range pkg.Paths {
		mayHoldData := !fspath.WithinAny(p, softwareTrees...) && !fspath.WithinAny(p, scratchTrees...)
		if isShelf(path.Dir(p)) && !isCommon(p) && mayHoldData && s.kind(s.resolve(p)) == Folder {
			s.add(p, Packaged)
		}
		if path.Dir(p) == "/etc" && !s.users[s.owner(p)] {
			s.addOwnSettings(p)
		}
	}
}

// addOwnSettings adds the program's own part of a folder that it shares with others, such as /etc/ldap/slapd.d.
func (s *search) addOwnSettings(shared string) {
	for _, p := range s.list(shared) {
		if s.alike(p) && s.kind(p) == Folder && s.users[s.owner(p)] {
			s.add(p, Owned)
		}
	}
}
