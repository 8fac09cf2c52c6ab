package locks

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// warmUp is the time in which servers write files after their start, such as edgeraft's list of
// addresses.
const warmUp = 30 * time.Second

var held = flag.Duration("held", 0, "measure for this time what a held lock costs")

// TestHeld measures the packets and writes of three idle devices, with and without a held lock.
func TestHeld(t *testing.T) {
	if *held == 0 {
		t.Skip("a measurement, which needs -held")
	}
	c := newCluster(t, buildEdgeraft(t, *lockTTL), false)
	c.settle(*lockTTL)
	c.pass(warmUp)
	memory := c.private(c.devices[c.newest().Device-1])
	packets, written := c.watch(*held)
	fmt.Printf("lock held: %.1f packets/s, %.0f bytes a day to each card, wrapper %d KiB\n", packets, written, memory)
	for _, d := range c.devices {
		d.last().held = true
		d.kill(d.copy())
		d.kill(d.wrapper())
	}
	c.pass(3 * *lockTTL) // the lock expires
	packets, written = c.watch(*held)
	fmt.Printf("no lock: %.1f packets/s, %.0f bytes a day to each card\n", packets, written)
}

// watch returns the packets per second of all devices together, and the average bytes per day that
// a device writes to its file system.
func (c *cluster) watch(time time.Duration) (packets, written float64) {
	c.t.Helper()
	count := func() (packets, written float64) {
		for _, d := range c.devices {
			const sent = 9 // the column in proc_pid_net(5)
			packets += float64(lab.Numbers(c.t, fmt.Sprintf("/proc/%d/net/dev", d.server()))["eth0"][sent])
			for _, e := range d.disk.Recording().Events {
				if e.Kind == powercut.Write {
					written += float64(len(e.Data))
				}
			}
		}
		return packets, written
	}
	packetsBefore, writtenBefore := count()
	c.pass(time)
	packets, written = count()
	const day = 24 * 60 * 60
	return (packets - packetsBefore) / time.Seconds(), (written - writtenBefore) / time.Seconds() * day / devices
}

// private returns the private memory of a device's wrapper in KiB. It excludes shared pages, such
// as those of the server's program file. If the parent of the program is another process, its
// memory counts too.
func (c *cluster) private(d *device) (kib int64) {
	c.t.Helper()
	pids := []int{d.wrapper()}
	if parent := int(lab.Numbers(c.t, fmt.Sprintf("/proc/%d/status", d.copy()))["PPid"][0]); parent != pids[0] {
		pids = append(pids, parent)
	}
	for _, pid := range pids {
		memory := lab.Numbers(c.t, fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		kib += memory["Private_Clean"][0] + memory["Private_Dirty"][0]
	}
	return kib
}
