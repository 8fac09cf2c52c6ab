//go:build !linux

package clock

import "time"

// Uptime is 0 where no agent runs. Programs that import the client still compile there.
func Uptime() time.Duration { return 0 }
