// Package dpkg asks Debian's package database about the program of a unit.
package dpkg

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

const (
	statusFile = "/var/lib/dpkg/status"
	lockFile   = "/var/lib/dpkg/lock-frontend"
	maxListMiB = 16 // some 200,000 paths; of a longer list, nothing is known
)

// Package is an installed package. Its zero value stands for software from elsewhere.
type Package struct {
	Name    string
	Version string // as its makers count, without Debian's revision
	// Paths has the files and folders below /etc, /var and /srv of all packages from the same source,
	// in order. Among them are folders that many packages share, such as /var/lib.
	Paths []string
}

// Changing reports whether apt or dpkg is at work. Some packages stop their unit before an upgrade, and
// start it afterwards.
func Changing() bool {
	f, err := os.Open(lockFile)
	if err != nil {
		return false
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// ChangedWithin reports whether a package may have changed within a time.
func ChangedWithin(d time.Duration) bool {
	info, err := os.Stat(statusFile)
	return err == nil && (time.Since(info.ModTime()) < d || Changing())
}

// Version returns the present Package.Version of a package, also while dpkg is at work, or "".
func Version(ctx context.Context, name string) string {
	versions, _ := command.Output(ctx, "dpkg-query", "--show", `--showformat=${source:Upstream-Version}\n`, "--", name)
	return command.LastLine(versions)
}

// Owner remembers the package of one file until any package changes, because the search reads all lists
// of files.
type Owner struct {
	found Package
	read  time.Time
}

// Of returns the package that has installed a file.
func (o *Owner) Of(ctx context.Context, file string) Package {
	info, err := os.Stat(statusFile)
	if err != nil || file == "" {
		return o.found // there is nothing to search in, or for
	}
	if info.ModTime().Equal(o.read) || (Changing() && !o.read.IsZero()) {
		return o.found
	}
	if found := search(ctx, file); ctx.Err() == nil {
		*o = Owner{found: found, read: info.ModTime()}
	}
	return o.found
}

func search(ctx context.Context, file string) Package {
	// A package may list a file below /lib or /usr/lib, so one of the two searches fails.
	file = strings.TrimPrefix(file, "/usr")
	owners, _ := command.Output(ctx, "dpkg-query", "--search", file, "/usr"+file)
	name, _, found := strings.Cut(command.LastLine(owners), ":")
	if !found {
		return Package{}
	}
	long := command.With{Limits: command.Limits{OutputMiB: maxListMiB}}
	table, _, _ := long.Run(ctx, "dpkg-query", "--show", `--showformat=${Package} ${binary:Package} ${source:Package} ${source:Upstream-Version}\n`)
	p, relatives := pick(string(table), name)
	if len(relatives) == 0 {
		return p
	}
	// The command fails for a package that was removed, and lists the others.
	lists, _, _ := long.Run(ctx, "dpkg-query", append([]string{"--listfiles", "--"}, relatives...)...)
	for path := range strings.Lines(string(lists)) {
		if strings.HasPrefix(path, "/etc/") || strings.HasPrefix(path, "/var/") || strings.HasPrefix(path, "/srv/") {
			p.Paths = append(p.Paths, strings.Clone(strings.TrimSuffix(path, "\n")))
		}
	}
	slices.Sort(p.Paths)
	p.Paths = slices.Compact(p.Paths)
	return p
}

// pick returns a package of the table, and the names of all packages from its source.
func pick(table, name string) (p Package, relatives []string) {
	bySource := map[string][]string{}
	var source string
	for line := range strings.Lines(table) {
		row := strings.Fields(line)
		if len(row) != 4 {
			continue
		}
		bySource[row[2]] = append(bySource[row[2]], row[1])
		if row[0] == name {
			p = Package{Name: name, Version: strings.Clone(row[3])}
			source = row[2]
		}
	}
	return p, bySource[source]
}
