// Package testenv skips tests that need missing tools or rights. With EDGERAFT_TEST_NO_SKIP=1 these
// tests fail instead.
package testenv

import (
	"os"
	"os/exec"
	"testing"
)

// noSkip is the environment variable that turns skips into failures.
const noSkip = "EDGERAFT_TEST_NO_SKIP"

// Skip ends a test that cannot run on this machine. why is the reason.
func Skip(t testing.TB, why string, args ...any) {
	t.Helper()
	if os.Getenv(noSkip) == "1" {
		t.Fatalf(noSkip+"=1 forbids to skip, but "+why, args...)
	}
	t.Skipf("NOT TESTED: "+why, args...)
}

// Root skips the test unless it runs as root.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		Skip(t, "it needs root")
	}
}

// Command skips the test if a command of a Debian package is not installed.
func Command(t testing.TB, command, pkg string) {
	t.Helper()
	if _, err := exec.LookPath(command); err != nil {
		Skip(t, "the command %s (package %s) is not installed; scripts/test-deps.sh installs it", command, pkg)
	}
}
