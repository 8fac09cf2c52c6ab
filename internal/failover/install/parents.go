package install

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// missingParents returns the folders above a path that do not exist, from the top down.
func missingParents(path string) (missing []string) {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			slices.Reverse(missing)
			return missing
		}
		missing = append(missing, dir)
	}
}

// lookAtParents refuses a folder of --data whose parents would get an owner and a mode by guess.
func (d *draft) lookAtParents(surveys []failover.Survey) error {
	var declared []string
	for _, survey := range surveys {
		for _, t := range survey.Traces {
			for _, folder := range t.State {
				declared = append(declared, conffile.Resolve(folder), filepath.Join("/var/lib/private", strings.TrimPrefix(folder, "/var/lib")))
			}
			for _, v := range t.Volumes {
				declared = append(declared, conffile.Resolve(v.Source))
			}
		}
	}
	for _, folder := range d.Spec.Data {
		if err := refuseParents(folder, missingParents(folder), declared); err != nil {
			return err
		}
	}
	return nil
}

// refuseParents allows only the missing parents that Docker or systemd would make for a declared folder, as
// root's. In a home, one such as ~/.local would shut its owner out.
func refuseParents(folder string, missing, declared []string) error {
	if len(missing) == 0 {
		return nil
	}
	parent := filepath.Dir(folder)
	home, _ := filepath.Match("/home/*", missing[0]) // the patterns are valid
	hidden, _ := filepath.Match("/home/*/.*", missing[0])
	if !home && !hidden && slices.ContainsFunc(declared, func(p string) bool { return fspath.Within(p, parent) }) {
		return nil
	}
	return fmt.Errorf("there is no folder %s, in which %s lies. Mount its disk, or create it with the owner and mode that this shows where the service runs: namei -l %s",
		parent, folder, format.Word(folder))
}

// makeFolder creates a folder and its parents with the modes of Docker and systemd, whatever root's umask is.
func makeFolder(folder string) error {
	for _, dir := range append(missingParents(folder), folder) {
		if _, err := os.Stat(dir); err == nil {
			continue
		}
		mode := fs.FileMode(0o755)
		if dir == "/var/lib/private" { // systemd refuses any other
			mode = 0o700
		}
		if err := safepath.MkdirAll(dir, mode); err != nil {
			return err
		}
	}
	return nil
}
