package systemd

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// sharedInEtc has the folders in which packages leave files for other programs. So do those named *.d.
var sharedInEtc = strings.Fields(`NetworkManager X11 alternatives apparmor apt avahi bash_completion cron.daily cron.hourly cron.monthly cron.weekly
	dbus-1 default dhcp dpkg fail2ban firewalld init kernel logcheck monit munin network pki polkit-1 ppp resolvconf runit security
	ssl sv systemd udev ufw xdg`)

// configEnds mark a file outside of /etc as configuration or code, and not as data or a log.
var configEnds = strings.Fields(`.cfg .cnf .conf .config .env .ini .js .json .mjs .php .pl .properties .py .rb .sh .toml .xml .yaml .yml`)

// settings returns the files that configure a unit: its own, those that it names, and those of its
// package or its name in /etc.
func (d definition) settings(files *conffile.Reader, pkg dpkg.Package) (all []profile.Setting) {
	for _, path := range d.named() {
		all = appendNew(all, readConfig(files, path, true))
	}
	for _, file := range d.files {
		gate := file == service.GateDropIn(d.name)
		if !gate && fspath.WithinAny(file, "/etc", "/usr/local") { // a package's version stands for its unit
			all = appendNew(all, files.Text(file, false))
		}
	}
	for _, file := range d.envFiles {
		if !fspath.Within(file.Path, "/var") { // the unit may write it
			all = appendNew(all, files.Text(file.Path, false))
		}
	}
	for _, path := range d.inEtc(pkg) {
		all = appendNew(all, ofInstance(readConfig(files, path, false), d.name))
	}
	return all
}

// readConfig reads a file or a folder. A standby needs at least one file in a folder.
func readConfig(files *conffile.Reader, path string, needed bool) []profile.Setting {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return files.Text(path, needed)
	}
	found := files.Folder(path)
	if len(found) == 0 || strings.HasSuffix(path, ".d") {
		return found
	}
	return append([]profile.Setting{{Name: path, Sum: profile.Sum(""), Needed: true}}, found...)
}

// words returns the variables and arguments of a unit.
func (d definition) words() []string {
	words := slices.Clone(d.environment)
	for _, c := range d.commands {
		words = append(words, c.Args[min(1, len(c.Args)):]...)
	}
	return words
}

// userID returns 0 for a user that is unknown.
func (d definition) userID() uint32 {
	name := d.user
	if account, err := user.Lookup(name); err == nil {
		name = account.Uid
	}
	id, _ := strconv.ParseUint(name, 10, 32)
	return uint32(id)
}

// named returns the paths of configuration in the commands and variables of a unit.
func (d definition) named() (paths []string) {
	for _, word := range strings.Fields(strings.Join(d.words(), " ")) {
		path := strings.Trim(word[strings.LastIndexByte(word, '=')+1:], `"';`)
		isConfig := slices.Contains(configEnds, filepath.Ext(path))
		if isConfig && !filepath.IsAbs(path) {
			path = filepath.Join(d.baseDir, path)
		}
		path = filepath.Clean(path)
		if fspath.Within(path, "/etc") || (isConfig && !fspath.WithinAny(path, "/var/lib", "/usr/share", "/usr/lib")) {
			paths = append(paths, path)
		}
	}
	return paths
}

// inEtc returns the files and folders in /etc that belong to the unit by its name or its package.
func (d definition) inEtc(pkg dpkg.Package) []string {
	base, _, _ := strings.Cut(strings.TrimSuffix(d.name, ".service"), "@")
	names := slices.Concat([]string{base, base + ".conf", base + ".d", "default/" + base}, d.configDirs)
	for _, path := range pkg.Paths {
		name, inEtc := strings.CutPrefix(path, "/etc/")
		dir := filepath.Dir(name)
		if inEtc && (dir == "default" || (dir == "." && !strings.HasSuffix(name, ".d"))) {
			names = append(names, name)
		}
	}
	var paths []string
	for _, name := range names {
		ofThisUnit := !slices.Contains(sharedInEtc, name) || strings.HasPrefix(base, name+"-") || base == name
		if ofThisUnit && name != "systemd" && !slices.Contains(paths, "/etc/"+name) {
			paths = append(paths, "/etc/"+name)
		}
	}
	return paths
}

// ofInstance keeps, of the files in a folder of a template, those that are named after the instance:
// wg0.conf for wg-quick@wg0, and 17/main for postgresql@17-main. Without such files it keeps all.
func ofInstance(all []profile.Setting, unit string) []profile.Setting {
	_, instance, ok := strings.Cut(strings.TrimSuffix(unit, ".service"), "@")
	if !ok {
		return all
	}
	var own []profile.Setting
	for _, s := range all {
		s.Needed = strings.TrimSuffix(filepath.Base(s.Name), filepath.Ext(s.Name)) == instance
		if s.Needed || strings.Contains(s.Name, "/"+strings.Replace(instance, "-", "/", 1)+"/") {
			own = append(own, s)
		}
	}
	if len(own) == 0 {
		return all
	}
	return own
}

func appendNew(all, more []profile.Setting) []profile.Setting {
	for _, s := range more {
		if !slices.ContainsFunc(all, func(known profile.Setting) bool { return known.Name == s.Name }) {
			all = append(all, s)
		}
	}
	return all
}
