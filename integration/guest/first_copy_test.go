package guest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	copyMiB  = flag.Int("copy-mib", 32, "the size of the data of BenchmarkFirstCopy")
	copyNEON = flag.Bool("copy-neon", false, "the processor of BenchmarkFirstCopy has NEON, as from the Pi 2 on")
)

// countingEmulator has a clock that advances by 2 ns with each instruction, so the load of this machine changes no
// figure.
const countingEmulator = "qemu-system-arm -M virt,highmem=off -cpu cortex-a7,neon=%t -icount shift=1,sleep=off"

// BenchmarkFirstCopy measures the processor time of a first copy as ARMv6 code at 500 million instructions a second.
// Holder and standby both run in the guest, because its clock is not that of this machine.
func BenchmarkFirstCopy(b *testing.B) {
	guest := newMachine(b, systems["bookworm"], lab.New(b, 1), 1)
	guest.emulator = fmt.Sprintf(countingEmulator, *copyNEON)
	guest.commandLimit = 5 * patience
	build := exec.Command("go", "build", "-trimpath", "-o", filepath.Join(guest.share, "present"), "../../cmd/edgeraft")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm", "GOARM=6")
	execute(b, build)
	execute(b, exec.Command("cp", lab.ReleaseBinaryARMv6(b, lab.FourthRelease), filepath.Join(guest.share, lab.FourthRelease)))
	execute(b, exec.Command("cp", "first_copy.sh", guest.share))
	guest.boot()
	for _, program := range []string{"present", lab.FourthRelease} {
		b.Run(program, func(b *testing.B) {
			out, err := guest.try(fmt.Sprintf("/share/first_copy.sh /share/%s %d", program, *copyMiB))
			must(b, err)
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
