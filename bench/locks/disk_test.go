package locks

import (
	"os"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// disk has the data of a server. No sync ends on a stalled disk.
type disk struct {
	*powercut.Disk
	dir string
}

// newDisk mounts a disk at the directory data of a device.
func newDisk(d *device) *disk {
	k := &disk{dir: filepath.Join(d.dir, "data")}
	if err := os.Mkdir(k.dir, 0o700); err != nil {
		d.c.t.Fatal(err)
	}
	d.c.t.Cleanup(func() { k.unmount(d) })
	k.mount(d, powercut.Recording{Base: powercut.NewImage()})
	return k
}

func (k *disk) mount(d *device, r powercut.Recording) {
	d.c.t.Helper()
	var err error
	if k.Disk, err = powercut.Mount(k.dir, r); err != nil {
		d.c.t.Fatal(err)
	}
}

func (k *disk) unmount(d *device) {
	d.c.t.Helper()
	lab.Eventually(d.c.t, "the disk is unmounted", time.Minute, k.Unmount)
}

// cut simulates a power cut of the disk. No process may have a file open there.
func (k *disk) cut(d *device, seed uint64) {
	d.c.t.Helper()
	k.unmount(d)
	history := powercut.NewHistory(k.Recording(), powercut.Faults{})
	k.mount(d, powercut.Recording{Base: history.State(history.Len()-1, powercut.Prefix, seed)})
}

// stall delays the end of every sync until the given time.
func (k *disk) stall(until time.Time) {
	k.Slow(func() time.Duration { return time.Until(until) })
}
