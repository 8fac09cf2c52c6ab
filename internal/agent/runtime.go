package agent

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/idle"
)

// processors is how many threads may run Go code at a time. It is 2 even on a board with one processor:
// a thread that reads a page of the database waits for the slow card, and the heartbeats must not wait.
// More threads would only cost memory and wake-ups, because there is one loop and one writer.
const processors = 2

// maxMemoryGoal is the largest memory limit for the garbage collector, in bytes. With all queues at
// their limits, the agent needs less.
const maxMemoryGoal = 192 << 20

// setRuntime adapts the Go runtime to the device, unless the environment does.
func setRuntime() {
	idle.Relax()
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(processors)
	}
	var info unix.Sysinfo_t
	if os.Getenv("GOMEMLIMIT") == "" && unix.Sysinfo(&info) == nil {
		followLiveHeap(memoryGoal(uint64(info.Totalram) * uint64(info.Unit)))
	}
}

// memoryGoal returns the memory limit for the garbage collector, in bytes. The packaged service may use
// half of the device's memory (MemoryMax=), and the limit is three quarters of that.
func memoryGoal(total uint64) int64 { return int64(min(total/8*3, maxMemoryGoal)) }

// osBoot returns a number that differs between boots of the operating system, or 0 if it finds no boot
// ID. The packaged service cannot read the file of the kernel. Instead systemd sets the variable to the
// same ID without dashes.
func osBoot() uint64 {
	id := os.Getenv("BOOT_ID")
	if id == "" {
		text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
		if err != nil {
			return 0
		}
		id = strings.ReplaceAll(strings.TrimSpace(string(text)), "-", "")
	}
	sum := sha256.Sum256([]byte(id))
	return binary.BigEndian.Uint64(sum[:])
}
