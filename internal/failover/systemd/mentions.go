package systemd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// maxUnitFiles limits one look at the unit files.
const maxUnitFiles = 8192

// mentions has the units whose files may depend on a unit, by the stem of that unit. systemd knows the dependents of a unit
// only while it has them loaded, and loading all units takes seconds. So the files tell which ones to ask it about.
type mentions map[string][]string

// stem returns what the instances of a template have in common, or else the whole name.
func stem(unit string) string {
	template, _, _ := strings.Cut(unit, "@")
	return template
}

// readMentions skips what it cannot read, which systemd cannot load either.
func readMentions(dirs []string) mentions {
	all := mentions{}
	left := maxUnitFiles
	list := func(dir string) []os.DirEntry {
		entries, _ := os.ReadDir(dir)
		entries = entries[:min(len(entries), left)]
		left -= len(entries)
		return entries
	}
	for _, dir := range dirs {
		for _, entry := range list(dir) {
			path := filepath.Join(dir, entry.Name())
			kind := filepath.Ext(path)
			owner := strings.TrimSuffix(entry.Name(), kind)
			switch kind {
			case ".service", ".target", ".timer":
				all.addFile(entry.Name(), path)
			case ".d":
				for _, dropIn := range list(path) {
					all.addFile(owner, filepath.Join(path, dropIn.Name()))
				}
			case ".requires", ".wants":
				for _, link := range list(path) {
					all.add(owner, link.Name())
				}
			}
		}
	}
	return all
}

func (all mentions) addFile(unit, path string) {
	text, _ := smallfile.Read(path, maxUnitFileBytes)
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
		key, value, _ := strings.Cut(line, "=")
		if slices.ContainsFunc(ties, func(t tie) bool { return t.forward == strings.TrimSpace(key) }) {
			for _, other := range strings.Fields(value) {
				all.add(unit, other)
			}
		}
	}
}

func (all mentions) add(unit, other string) { all[stem(other)] = append(all[stem(other)], unit) }

// stampOf changes with each new unit file, and with each reload, which makes the folders of the generators anew.
func stampOf(dirs []string) (stamp string) {
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err == nil {
			stamp += fmt.Sprintln(dir, info.ModTime().UnixNano())
		}
	}
	return stamp
}
