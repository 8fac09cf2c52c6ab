package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// oldest is the oldest supported Debian release.
const oldest = "bookworm"

// packages are added to the essential packages of the root file system.
var packages = []string{"systemd", "systemd-sysv", "dbus", "iproute2", "procps", "sudo", "python3"}

// needSystemd skips the test with a message if containers cannot run here.
func needSystemd(t testing.TB) {
	t.Helper()
	lab.NeedNetwork(t)
	lab.NeedCommand(t, "systemd-nspawn", "systemd-container")
	lab.NeedCommand(t, "mmdebstrap", "mmdebstrap")
	lab.NeedCommand(t, "dpkg-deb", "dpkg")
}

// debianRoot returns the root file system of a Debian release with systemd.
func debianRoot(t testing.TB, suite string) string {
	t.Helper()
	return lab.DebianRoot(t, suite, "minbase", packages...)
}

// buildPackage builds the package for this machine's architecture with the given version, and
// returns its file.
func buildPackage(t testing.TB, version string) string {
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
