// Package guest measures ARMv6 code in the emulated device of integration/guest. bench/guest.sh runs it.
package guest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/guest"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	copyMiB  = flag.Int("copy-mib", 32, "the size of the data of BenchmarkFirstCopy")
	copyNEON = flag.Bool("copy-neon", false, "the processor of BenchmarkFirstCopy has NEON, as from the Pi 2 on")
)

// BenchmarkFirstCopy measures the processor time of a first copy as ARMv6 code at 500 million instructions a second.
// Holder and standby both run in the guest, because its clock is not that of this machine.
func BenchmarkFirstCopy(b *testing.B) {
	present := filepath.Join(b.TempDir(), "present")
	build := exec.Command("go", "build", "-C", "../..", "-trimpath", "-o", present, "./cmd/edgeraft")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm", "GOARM=6")
	if out, err := build.CombinedOutput(); err != nil {
		b.Fatalf("build the program: %v\n%s", err, out)
	}
	released := lab.ReleaseBinaryARMv6(b, lab.LastRelease)
	run := guest.BootCounting(b, *copyNEON, "first_copy.sh", present, released)
	for name, program := range map[string]string{"present": present, lab.LastRelease: released} {
		b.Run(name, func(b *testing.B) {
			out, err := run(fmt.Sprintf("/share/first_copy.sh /share/%s %d", filepath.Base(program), *copyMiB))
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(0, "ns/op")
			for line := range strings.Lines(out) {
				var who string
				var milliseconds float64
				if _, err := fmt.Sscan(line, &who, &milliseconds); err != nil {
					b.Fatalf("read the figures: %v\n%s", err, out)
				}
				b.ReportMetric(milliseconds/float64(*copyMiB), "CPU-ms/MiB-"+who)
			}
		})
	}
}
