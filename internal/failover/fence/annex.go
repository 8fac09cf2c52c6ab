package fence

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/edgeraft/edgeraft/internal/failover"
)

// A container that a person has made has a control group outside of the slice. Docker would lose track of
// processes that are moved, and a new container would interrupt a migration. So the fence grows around it.

// annexDir is in memory, like a Gate. Tests replace it.
var annexDir = failover.RuntimeDir + ".annexed"

// annexFile has one group in each line.
func (s Slice) annexFile() string { return filepath.Join(annexDir, filepath.Base(string(s))) }

// Annexed returns the groups of Annex. Some may not exist at present.
func (s Slice) Annexed() (groups []Slice) {
	text, _ := os.ReadFile(s.annexFile()) // most slices have none
	for line := range strings.Lines(string(text)) {
		groups = append(groups, Slice(strings.TrimSuffix(line, "\n")))
	}
	return groups
}

// Annex makes these groups count as parts of the slice, in place of earlier ones.
func (s Slice) Annex(groups []Slice) error {
	if slices.Equal(groups, s.Annexed()) {
		return nil
	}
	if len(groups) == 0 {
		return remove(s.annexFile())
	}
	if err := os.MkdirAll(annexDir, 0o755); err != nil {
		return err
	}
	var text strings.Builder
	for _, group := range groups {
		text.WriteString(string(group) + "\n")
	}
	return replace(s.annexFile(), text.String())
}

// writeAnnexed leaves out the groups that have ended.
func (s Slice) writeAnnexed(name, value string) error {
	var errs []error
	for _, group := range s.Annexed() {
		if err := group.write(name, value); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENODEV) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// ScopeOf returns the group with this name that contains a process, in the hierarchy of the slice.
func (s Slice) ScopeOf(pid int, name string) (Slice, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return "", err
	}
	groups, err := process.Cgroups()
	if err != nil {
		return "", err
	}
	path, found := pathTo(groups, name)
	if !found {
		return "", fmt.Errorf("the process %d is not in the control group %s", pid, name)
	}
	root := filepath.Dir(filepath.Dir(string(s)))
	return Slice(filepath.Join(root, path)), nil
}

// pathTo finds the named group among those of a process, which may be in a group below it.
func pathTo(groups []procfs.Cgroup, name string) (path string, found bool) {
	for _, group := range groups {
		if above, _, found := strings.Cut(group.Path, "/"+name); found {
			return above + "/" + name, true
		}
	}
	return "", false
}
