package stream

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// BenchmarkLimits copies 500,000 small files and one of 32 GiB. The large one has a block at the end of each
// segment and holes between them, so it needs as many hashes as a full one.
func BenchmarkLimits(b *testing.B) {
	const files, perDirectory, size = 500_000, 100, int64(32) << 30
	p := newPair(b, b.TempDir())
	for n := range files {
		dir := fmt.Sprintf("%s/%d", p.from, n/perDirectory)
		check(b, os.MkdirAll(dir, 0o755))
		check(b, writeAt(fmt.Sprintf("%s/module-%d.js", dir, n), 0, fmt.Append(nil, n)))
	}
	for end := size; end > 0; end -= tree.SegmentBlocks * tree.BlockSize {
		check(b, writeAt(p.from+"/large", end-8, noise(uint64(end>>20), 8)))
	}
	p.connect()
	measure := func(unit string, work func()) {
		began := time.Now()
		work()
		b.ReportMetric(time.Since(began).Seconds(), unit)
	}
	measure("s-first-copy", p.send)
	check(b, writeAt(p.from+"/0/module-0.js", 0, []byte("changed")))
	measure("s-next-version", p.send)
	measure("s-takeover", func() { check(b, p.store.Checkpoint(b.Context())) })

	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.HeapAlloc>>20)/2, "MiB-live-each-side")
	if out, err := exec.Command("diff", "--recursive", "--brief", p.from, p.to).CombinedOutput(); err != nil {
		b.Errorf("the copy differs: %v: %.500s", err, out)
	}
}
