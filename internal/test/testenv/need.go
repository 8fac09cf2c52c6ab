// Package testenv leaves out the tests that cannot run on this machine, and those that -short has no
// time for. With EDGERAFT_TEST_NO_SKIP=1, a test that cannot run fails instead.
package testenv

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// noSkip is the environment variable that turns skips into failures.
const noSkip = "EDGERAFT_TEST_NO_SKIP"

// Skip ends a test that cannot run on this machine. why is the reason.
func Skip(t testing.TB, why string, args ...any) {
	t.Helper()
	if os.Getenv(noSkip) == "1" {
		t.Fatalf(noSkip+"=1 forbids to skip, but "+why, args...)
	}
	announce(fmt.Sprintf(why, args...))
	t.Skipf("NOT TESTED: "+why, args...)
}

// Slow skips the test under -short. It is for tests that take more than about half a second.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("left out by -short")
	}
}

// Root skips the test unless it runs as a root who may mount and make networks, which the root of an
// ordinary container may not. It also skips under -short, so that -short is the same for all users.
func Root(t testing.TB) {
	t.Helper()
	Slow(t)
	if os.Geteuid() != 0 {
		Skip(t, "it needs root")
	}
	if !hasCapability(unix.CAP_SYS_ADMIN) || !hasCapability(unix.CAP_NET_ADMIN) {
		Skip(t, "it needs root with CAP_SYS_ADMIN and CAP_NET_ADMIN")
	}
}

func hasCapability(capability int) bool {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return false
	}
	return sets[capability/32].Effective&(1<<(capability%32)) != 0
}

// Command skips the test if a command of a Debian package is not installed, and under -short.
func Command(t testing.TB, command, pkg string) {
	t.Helper()
	Slow(t)
	if _, err := exec.LookPath(command); err != nil {
		Skip(t, "the command %s (package %s) is not installed; scripts/test-deps.sh installs it", command, pkg)
	}
}

// FUSE skips the test if this user may not open /dev/fuse. It also skips under -short, which needs nothing but Go.
func FUSE(t testing.TB) {
	t.Helper()
	Slow(t)
	if err := unix.Access("/dev/fuse", unix.R_OK|unix.W_OK); err != nil {
		Skip(t, "it needs /dev/fuse: %v", err)
	}
}

// defaultTimeout is the time after which go test ends the tests of a package.
const defaultTimeout = 10 * time.Minute

// LongPackage is for the TestMain of a package whose tests together outlast the default timeout. It reports
// whether they are wanted: the caller has chosen some of them, or has allowed more time.
func LongPackage() (wanted bool) {
	flag.Parse()
	if testing.Short() {
		return false
	}
	given := func(name string) bool { return flag.Lookup(name).Value.String() != "" }
	chosen := given("test.run") || given("test.bench") || given("test.list")
	timeout := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration)
	if chosen || timeout != defaultTimeout || os.Getenv(noSkip) == "1" {
		return true
	}
	const why = "the whole package outlasts go test's timeout; add -timeout 40m, or choose tests with -run"
	announce(why)
	fmt.Println("NOT TESTED: " + why)
	return false
}
