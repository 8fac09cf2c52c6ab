package replica

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

// Program is all that a Replica knows of the program that uses its folders. Any goroutine may call its methods.
type Program interface {
	capture.Program
	// Activity is only asked on the holder. While the program has no process, it may wait for systemd or dockerd.
	Activity() Activity
	// Started returns when the program has started, or the present time if it does not run. It may always wait.
	Started() time.Time
	// Standing never waits, because a takeover on another device depends on the answer.
	Standing() Standing
	// Returns reports whether the lease loop ends only to begin again on this device. It may wait for systemd.
	Returns() bool
}

// Activity is what the program does on the holder.
type Activity int

// The activities.
const (
	Running       Activity = iota // or it is about to start again by itself
	Stopping                      // the lease loop ends its processes
	AwaitsPerson                  // a person has stopped it, which gives up no lock
	StoppedToMove                 // a person has stopped it, which ends within seconds by a move or by the next start
)

// Standing is what other devices learn about the program on this one.
type Standing struct {
	Fitness  takeover.Fitness // whether anything but its data keeps it from running here
	Stopping bool
}
