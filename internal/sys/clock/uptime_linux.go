package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// Uptime returns the time since the boot, with that of each suspend. All processes of a device share this clock.
func Uptime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // Linux has it since 2.6.39
	return time.Duration(t.Nano())
}
