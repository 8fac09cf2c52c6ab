package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// BenchmarkObjectCalls gives bench/object_calls.py its program, its slow disks and the module of a release.
func BenchmarkObjectCalls(b *testing.B) {
	args := []string{"-B", "../object_calls.py", agents.Build(b, "../..", "./cmd/edgeraft")}
	if *release != "" {
		args = append(args, "--release", lab.ReleaseModule(b, *release))
	}
	if *flush > 0 {
		disks := b.TempDir()
		for i := range devices {
			slowDown(lab.Disk(b, filepath.Join(disks, fmt.Sprint("device-", i+1))))
		}
		args = append(args, "--disks", disks)
	}
	module, err := filepath.Abs("../../python")
	if err != nil {
		b.Fatal(err)
	}
	python := exec.CommandContext(b.Context(), "/usr/bin/python3", args...) // Debian's has PySyncObj
	python.Env = append(os.Environ(), "PYTHONPATH="+module, "PYTHONDONTWRITEBYTECODE=1")
	python.Stdout = os.Stdout
	python.Stderr = os.Stderr
	if err := python.Run(); err != nil {
		b.Fatalf("object_calls.py: %v", err)
	}
}
