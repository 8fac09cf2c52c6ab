package places

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
)

func TestHardwareIsOpenOrMounted(t *testing.T) {
	root := stage(t, []string{"/proc/7/fd/0>/dev/null", "/proc/7/fd/1>/dev/pts/3", "/proc/7/fd/3>/dev/ttyACM0", "/proc/7/fd/4>/srv/db", "/proc/7/fd/5>socket:[9]"})
	trace := failover.Trace{Processes: []int{7}, Volumes: []failover.Volume{{Source: "/sys/class/gpio"}, {Source: "/dev/shm"}, {Source: "/srv/data"}}}
	if got := openDisk(root).hardwareOf(trace); !slices.Equal(got, []string{"/sys/class/gpio", "/dev/ttyACM0"}) {
		t.Error(got)
	}
}
