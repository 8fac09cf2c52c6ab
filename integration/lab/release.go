package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// The released revisions before LastRelease, oldest first. Their data must keep opening, and lies in testdata folders of
// these names.
const (
	FirstRelease  = "623af0f"  // 0.1
	SecondRelease = "9c539d0"  // 0.2
	ThirdRelease  = "c403432"  // 0.3
	FourthRelease = "96b4109"  // 0.4
	FifthRelease  = "d15b1d6"  // 0.5
	SixthRelease  = "c382c5f8" // 0.6
)

// LastRelease is the revision of release 0.7. It is the only one that the tests build, because only its programs must
// work beside those of the working tree. The data of all releases is tested with fixtures.
const LastRelease = "be7bafa4"

// NextVersion returns the version of the files that scripts/test.sh releases. The test runs two folders below the root.
func NextVersion(t testing.TB) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", "cd ../.. && . scripts/lib.sh && next_version").Output()
	if err != nil {
		t.Fatalf("read the version from CHANGELOG.md: %v", err)
	}
	return strings.TrimSpace(string(out))
}

// ReleaseBinary returns the path of the edgeraft program of a released revision. It is built from
// the git history once, and then cached. Tests never write to it.
func ReleaseBinary(t testing.TB, revision string) string {
	t.Helper()
	return buildRelease(t, revision, "edgeraft", `CGO_ENABLED=0 go build -trimpath -o "$1" ./cmd/edgeraft`)
}

// ReleaseBinaryARMv6 is ReleaseBinary for an emulator.
func ReleaseBinaryARMv6(t testing.TB, revision string) string {
	t.Helper()
	return buildRelease(t, revision, "edgeraft-armv6", `CGO_ENABLED=0 GOARCH=arm GOARM=6 go build -trimpath -o "$1" ./cmd/edgeraft`)
}

// ReleasePackage is like ReleaseBinary for the Debian package. Its version is 0.7.0, because the next
// package decides by it.
func ReleasePackage(t testing.TB, revision string) string {
	t.Helper()
	return buildRelease(t, revision, "edgeraft-0.7.0.deb",
		`VERSION=0.7.0 DIST=dist scripts/package.sh "$(dpkg --print-architecture)" && mv dist/edgeraft_*.deb "$1"`)
}

// ReleaseModule is like ReleaseBinary for the Python module, as an archive for PYTHONPATH.
func ReleaseModule(t testing.TB, revision string) string {
	t.Helper()
	return buildRelease(t, revision, "edgeraft.zip", `cd python && python3 -m zipfile -c "$1" edgeraft`)
}

// buildRelease returns a cached file. If the file is missing, script runs in a checkout of the
// revision and writes it to "$1". Tests that need the same file wait for each other.
func buildRelease(t testing.TB, revision, name, script string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = "/var/cache"
	}
	path := filepath.Join(cache, "edgeraft-test", revision+"-"+runtime.GOARCH, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err == nil {
		return path
	}

	NeedCommand(t, "git", "git")
	run := func(dir, program string, args ...string) string {
		var stderr strings.Builder
		cmd := exec.Command(program, args...)
		cmd.Dir = dir
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("build %s of %s, which needs the full git history: %v: %v\n%s", name, revision, cmd, err, &stderr)
		}
		return strings.TrimSpace(string(out))
	}
	checkout := t.TempDir()
	run("", "git", "clone", "--quiet", "--shared", "--no-checkout", run("", "git", "rev-parse", "--show-toplevel"), checkout)
	run(checkout, "git", "checkout", "--quiet", "--detach", revision)
	run(checkout, "sh", "-c", script, "sh", path+".making")
	if err := os.Rename(path+".making", path); err != nil {
		t.Fatal(err)
	}
	return path
}
