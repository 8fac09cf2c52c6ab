package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// slowDown makes each flush of a disk take the time of the flag -flush.
func slowDown(disk *powercut.Disk) {
	disk.Slow(func() time.Duration { return *flush })
}

// realFlush returns how long a program waits for one write and its flush on an emulated disk. The
// emulation adds to the time of -flush. A process must not use its own emulated disk, so dd writes.
func realFlush(t *testing.T) time.Duration {
	t.Helper()
	const writes = 100
	dir := filepath.Join(t.TempDir(), "disk")
	slowDown(lab.Disk(t, dir))
	dd := exec.Command("dd", "if=/dev/zero", "of="+filepath.Join(dir, "file"), "bs=4096", fmt.Sprint("count=", writes), "oflag=dsync")
	began := time.Now()
	if out, err := dd.CombinedOutput(); err != nil {
		t.Fatalf("write to an emulated disk: %v: %s", err, out)
	}
	return time.Since(began) / writes
}
