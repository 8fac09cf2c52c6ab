package places

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

var (
	hardwareTrees = strings.Fields("/dev /sys/class /sys/bus /sys/devices/platform")
	// pseudoDevices have no hardware behind them.
	pseudoDevices = strings.Fields(`/dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/console /dev/ptmx /dev/pts
		/dev/shm /dev/mqueue /dev/hugepages /dev/log /dev/kmsg /dev/fuse /dev/net`)
)

// hardwareOf returns the device files that a part has open or mounted.
func (d disk) hardwareOf(t failover.Trace) (files []string) {
	for _, v := range t.Volumes {
		files = append(files, v.Source)
	}
	for _, pid := range t.Processes {
		for _, fd := range d.list(procDir(pid) + "/fd") {
			files = append(files, d.link(fd))
		}
	}
	return slices.DeleteFunc(files, func(file string) bool {
		return !fspath.WithinAny(file, hardwareTrees...) || fspath.WithinAny(file, pseudoDevices...)
	})
}
