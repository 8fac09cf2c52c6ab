package queue

import (
	"encoding/binary"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// flushEvent is the kernel's tracepoint for fsync and fdatasync. Unlike a count of those system calls, it also sees
// writes with O_SYNC.
const flushEvent = "/sys/kernel/tracing/events/ext4/ext4_sync_file_enter/id"

// flushCounter has a perf event for each thread of a process. Later threads inherit them.
type flushCounter []*os.File

func countFlushes(t testing.TB, p *lab.Process) (c flushCounter) {
	var fs unix.Statfs_t
	must(t, unix.Statfs(t.TempDir(), &fs))
	if fs.Type != unix.EXT4_SUPER_MAGIC {
		t.Fatal("flushes are counted on ext4 only; set TMPDIR to a folder there")
	}
	text, err := os.ReadFile(flushEvent)
	must(t, err)
	id, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	must(t, err)

	p.Pause() // a thread that starts meanwhile could be missed
	defer p.Resume()
	must(t, unix.Waitid(unix.P_PID, p.PID(), new(unix.Siginfo), unix.WSTOPPED, nil))
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.PID()))
	must(t, err)
	for _, thread := range threads {
		tid, err := strconv.Atoi(thread.Name())
		must(t, err)
		attr := unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Config: id, Bits: unix.PerfBitInherit}
		fd, err := unix.PerfEventOpen(&attr, tid, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
		must(t, err)
		event := os.NewFile(uintptr(fd), "perf event")
		t.Cleanup(func() { event.Close() })
		c = append(c, event)
	}
	return c
}

func (c flushCounter) read(t testing.TB) (sum uint64) {
	for _, event := range c {
		var n uint64
		must(t, binary.Read(event, binary.NativeEndian, &n))
		sum += n
	}
	return sum
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
