package rafttest

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var (
	oneBug = flag.String("bug", "", "of the planted bugs, try this one only; with -seed, show what happens there")
	perBug = flag.Uint64("perbug", 0, "of how many seeds to say which share catches a planted bug")
)

// switchFile is the switch of the planted bugs in package raft. It exists only
// in the overlay.
const switchFile = `package raft

import "os"

// Planted is the bug that is switched on.
var Planted = os.Getenv("EDGERAFT_PLANTED")

func planted(name string) bool { return Planted == name }
`

// otherSwitchFile is the switch in all other packages.
const otherSwitchFile = `package %s

import "github.com/edgeraft/edgeraft/raft"

func planted(name string) bool { return raft.Planted == name }
`

// overlay writes the patched sources, and an overlay file that makes the go tool
// read them instead of the real ones. It returns the name of the overlay file.
func overlay(t *testing.T, bugs []bug) string {
	t.Helper()
	sources, err := patch(bugs)
	if err != nil {
		t.Fatal(err)
	}
	for file := range sources {
		dir := filepath.Dir(file)
		text := switchFile
		if dir != "raft" {
			text = fmt.Sprintf(otherSwitchFile, filepath.Base(dir))
		}
		sources[filepath.Join(dir, "planted.go")] = []byte(text)
	}
	dir := t.TempDir()
	replace := map[string]string{}
	for file, text := range sources {
		copied := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(copied, text, 0o600); err != nil {
			t.Fatal(err)
		}
		real, err := filepath.Abs(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		replace[real] = copied
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(name, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestPlanted checks that the simulator finds each bug of the table. It builds
// the core with all bugs behind switches, which the real source does not have,
// and runs TestCatch of planted_catch_test.go in this build.
func TestPlanted(t *testing.T) {
	testenv.Slow(t)
	if defaultSeeds < 300 {
		t.Skip("one goroutine, and many runs: nothing for the race detector")
	}
	bugs := readBugs(t)
	build := plantedBuild{t: t, overlay: overlay(t, bugs), binaries: map[string]string{}}
	out, err := build.run("", "raft/rafttest", "TestCatch", fmt.Sprint("-update=", *update),
		"-bug", *oneBug, "-perbug", fmt.Sprint(*perBug), "-seed", fmt.Sprint(*oneSeed), "-events", fmt.Sprint(*traced))
	t.Logf("%s", out)
	if err != nil {
		t.Errorf("run the simulator on planted bugs: %v", err)
	}
	for _, b := range bugs {
		if b.scene == "" || *oneBug != "" && *oneBug != b.name {
			continue
		}
		if out, err := build.run("", b.in, b.scene); err != nil {
			t.Errorf("%s of %s fails without any bug switched on:\n%s", b.scene, b.in, out)
		}
		out, err := build.run(b.name, b.in, b.scene, "-test.failfast")
		if strings.Contains(string(out), "--- SKIP: "+b.scene) {
			t.Logf("NOT TESTED: %s, since %s cannot run here:\n%s", b.name, b.scene, out)
			continue
		}
		if !strings.Contains(string(out), "--- FAIL: "+b.scene) {
			t.Errorf("the bug %s is not caught by %s of %s: %v\n%s", b.name, b.scene, b.in, err, out)
			continue
		}
		t.Logf("%s: caught by %s of %s", b.name, b.scene, b.in)
	}
}

// plantedBuild has the test binaries with the bugs. Each package is linked once.
type plantedBuild struct {
	t        *testing.T
	overlay  string
	binaries map[string]string // by the directory of the package
}

func (p plantedBuild) binary(dir string) string {
	p.t.Helper()
	if binary, ok := p.binaries[dir]; ok {
		return binary
	}
	binary := filepath.Join(p.t.TempDir(), "planted.test")
	build := exec.Command("go", "test", "-c", "-o", binary, "-vet=off", "-ldflags=-w", "-tags", "planted", "-overlay", p.overlay, dir)
	if out, err := build.CombinedOutput(); err != nil {
		p.t.Fatalf("build %s with the planted bugs: %v\n%s", dir, err, out)
	}
	p.binaries[dir] = binary
	return binary
}

// run runs one test of a package. One bug is switched on, or none.
func (p plantedBuild) run(bug, pkg, test string, args ...string) ([]byte, error) {
	p.t.Helper()
	dir := filepath.Join(root, pkg)
	cmd := exec.Command(p.binary(dir), append([]string{"-test.v", "-test.timeout=60m", "-test.run=^" + test + "$"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "EDGERAFT_PLANTED="+bug)
	return cmd.CombinedOutput()
}
