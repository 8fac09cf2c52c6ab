package systemd

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// Oldest is the oldest supported Debian release.
const Oldest = "bookworm"

// Packages are added to the essential packages of the root file system.
var Packages = []string{"systemd", "systemd-sysv", "dbus", "iproute2", "procps", "sudo", "python3"}

// built has the packages that the tests share, one for each version.
var built struct {
	sync.Mutex
	dir string
}

// Main runs the tests or benchmarks of a package, and then removes the Debian packages that they have built.
func Main(m *testing.M) {
	dir, err := os.MkdirTemp("", "edgeraft-packages")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	built.dir = dir
	m.Run()
}

// NeedSystemd skips the test with a message if containers cannot run here.
func NeedSystemd(t testing.TB) {
	t.Helper()
	lab.NeedNetwork(t)
	lab.NeedCommand(t, "systemd-nspawn", "systemd-container")
	lab.NeedCommand(t, "mmdebstrap", "mmdebstrap")
	lab.NeedCommand(t, "dpkg-deb", "dpkg")
}

// debianRoot returns the root file system of a Debian release with systemd.
func debianRoot(t testing.TB, suite string) string {
	t.Helper()
	return lab.DebianRoot(t, suite, "minbase", Packages...)
}

// BuildPackage builds the package for this machine's architecture with the given version, and
// returns its file.
func BuildPackage(t testing.TB, version string) string {
	t.Helper()
	arch, err := exec.Command("dpkg", "--print-architecture").Output()
	if err != nil {
		t.Fatal(err)
	}
	name := strings.TrimSpace(string(arch))
	built.Lock()
	defer built.Unlock()
	dist := filepath.Join(built.dir, version)
	deb := filepath.Join(dist, fmt.Sprintf("edgeraft_%s-1_%s.deb", version, name))
	if _, err := os.Stat(deb); err == nil {
		return deb
	}
	cmd := exec.Command("../../scripts/package.sh", name)
	cmd.Env = append(os.Environ(), "VERSION="+version, "DIST="+dist)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("package.sh: %v\n%s", err, out)
	}
	return deb
}
