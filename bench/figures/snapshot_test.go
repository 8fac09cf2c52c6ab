package figures

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// fullKeys values of fullValue bytes nearly fill the state.
const (
	fullKeys  = 500
	fullValue = 32 << 10
)

// overwrite writes all keys of a full state, and returns the duration of the slowest write.
func overwrite(t *testing.T, a *agents.Agent, times int) (slowest time.Duration) {
	t.Helper()
	for i := range times * fullKeys {
		began := time.Now()
		if _, err := a.Put(t.Context(), fmt.Sprint("full/", i%fullKeys), make([]byte, fullValue), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest
}

// throttle makes each sync last as long as a card needs for the bytes since the last one.
func throttle(disk *powercut.Disk, bytesPerSecond int64) {
	var unsynced atomic.Int64
	disk.Fail(func(e powercut.Event) syscall.Errno {
		unsynced.Add(int64(len(e.Data)))
		return 0
	})
	disk.Slow(func() time.Duration { return time.Duration(unsynced.Swap(0) * int64(time.Second) / bytesPerSecond) })
}

// TestSnapshotOnSlowCards measures the longest write while snapshots of a full state go to cards of 2 MB/s.
func TestSnapshotOnSlowCards(t *testing.T) {
	needFigures(t)
	c := agents.New(t, nil, 3)
	for _, a := range c.Agents {
		throttle(a.Disk(), 2e6)
	}
	c.Found()
	leader := c.Leader()
	command := leader.Command
	command.Args = []string{command.Args[0], "lock", "boiler", "--", "sleep", "1000"}
	wrapper := lab.Start(t, command)
	term := newestTerm(t, c)
	slowest := overwrite(t, leader, 3)
	fmt.Printf("snapshots on cards of 2 MB/s: slowest write %.2f s, %d elections, the program under a lock still runs: %v\n",
		slowest.Seconds(), newestTerm(t, c)-term, wrapper.Running())
}

// TestPeakMemory measures the peak resident memory of each agent with a full state.
func TestPeakMemory(t *testing.T) {
	c, _ := found(t)
	leader := c.Leader()
	report := func(what string) {
		fmt.Printf("peak memory, %-10s", what+":")
		for _, a := range c.Agents {
			lab.Eventually(t, a.Name+" has caught up", time.Minute, func() error { return propose(t, a)(0) })
			pause(time.Second)
			fmt.Printf(" %d MiB", takePeakMemory(t, a.Process.PID())>>20)
		}
		fmt.Println()
	}
	overwrite(t, leader, 4)
	report("writes")

	file, size, err := leader.Backup(t.Context(), client.BackupOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := leader.Restore(t.Context(), file, size); err != nil {
		t.Fatal(err)
	}
	overwrite(t, leader, 1)
	report("restore")

	late := c.Agents[(slices.Index(c.Agents, leader)+1)%3]
	late.Process.Kill()
	overwrite(t, leader, 2)
	late.Start()
	report("catch-up")
}

// takePeakMemory returns the peak resident memory of a process in bytes, and resets it (proc(5)).
func takePeakMemory(t *testing.T, pid int) int {
	t.Helper()
	status, read := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	_, scanned := fmt.Sscan(line, &kib)
	if err := errors.Join(read, scanned, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)); err != nil {
		t.Fatal(err)
	}
	return kib << 10
}
