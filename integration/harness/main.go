package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/runs"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Environment variables of the test.
const (
	EnvBinary = "EDGERAFT_TEST_BINARY" // the program to test; by default the test builds it
	envRunner = "EDGERAFT_TEST_RUNNER" // runs binaries of another architecture
	EnvRole   = "EDGERAFT_TEST_ROLE"   // makes this binary a helper program of a test
)

var (
	// Program is the program under test, after its runner if there is one.
	Program []string
	// BuildDir holds the programs that the tests build.
	BuildDir string
	// Slowness multiplies every deadline, because emulation is several times slower.
	Slowness time.Duration = 1
)

// Main is the TestMain of a package of tests. It builds the program under test, and runs them. If EnvRole names one of
// roles, the binary is that helper program instead.
func Main(m *testing.M, roles map[string]func(args []string) error) {
	role := os.Getenv(EnvRole)
	helper := roles[role]
	if role == roleWorker {
		helper = runs.Work
	}
	if helper != nil {
		if err := helper(os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if testenv.LongPackage() {
		os.Exit(testAll(m))
	}
}

func testAll(m *testing.M) int {
	if runner := os.Getenv(envRunner); runner != "" {
		Program, Slowness = append(Program, runner), 5
	}
	dir, err := os.MkdirTemp("", "edgeraft-integration-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	BuildDir = dir
	binary := os.Getenv(EnvBinary)
	if binary == "" {
		binary = filepath.Join(dir, "edgeraft")
		if err := buildProgram(binary, ""); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	Program = append(Program, binary)
	return m.Run()
}

func Emulated() bool { return os.Getenv(envRunner) != "" }

func NeedMulticast(t testing.TB) {
	if Emulated() {
		t.Skip("NOT TESTED: multicast does not work under user-mode emulation")
	}
}

// buildProgram builds the program under test.
func buildProgram(binary, ldflags string) error {
	build := exec.Command("go", "build", "-trimpath", "-ldflags", ldflags, "-o", binary, "github.com/edgeraft/edgeraft/cmd/edgeraft")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the program under test: %w\n%s", err, out)
	}
	return nil
}
