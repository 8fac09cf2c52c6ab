package systemd

import (
	"context"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

const (
	dpkgStatus = "/var/lib/dpkg/status"
	dpkgLock   = "/var/lib/dpkg/lock-frontend"
)

// PackagesChanging reports whether apt or dpkg is at work. Some packages stop their unit before an
// upgrade, and start it afterwards.
func PackagesChanging() bool {
	f, err := os.Open(dpkgLock)
	if err != nil {
		return false
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// packageVersion remembers the version of a unit's package until a package changes. The search for the
// package reads all lists of files.
type packageVersion struct {
	version string
	read    time.Time
}

// of returns "" for a file that no Debian package owns.
func (v *packageVersion) of(ctx context.Context, file string) string {
	info, err := os.Stat(dpkgStatus)
	if err != nil || info.ModTime().Equal(v.read) || PackagesChanging() || !strings.Contains(file, "/lib/") {
		return v.version
	}
	// A package may list its unit below /lib or /usr/lib, so one of the two searches fails.
	file = strings.TrimPrefix(file, "/usr")
	owners, _ := command.Output(ctx, "dpkg-query", "--search", file, "/usr"+file)
	*v = packageVersion{read: info.ModTime()}
	if name, _, found := strings.Cut(command.LastLine(owners), ":"); found {
		version, _ := command.Output(ctx, "dpkg-query", "--show", "--showformat=${Package} ${source:Upstream-Version}", name)
		v.version = string(version)
	}
	return v.version
}
