package server

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// A snapshot cannot drop the entries that a slow disk has not stored yet. If they fill the log, no further
// entry arrives to cause the next snapshot.
func TestFullLogTakesCommandsAgain(t *testing.T) {
	const logBytes = 64 << 10
	for _, c := range []struct {
		name         string
		commandBytes int
	}{
		{name: "small commands", commandBytes: logBytes / 16},
		{name: "largest commands", commandBytes: logBytes / 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				w := startWith(t, 3, func(w *world) { // the proportions of the agent
					w.logBytes = logBytes
					w.snapshotBytes = logBytes / 4
					w.trailBytes = logBytes / 16
				})
				defer w.haltAll()
				slow := w.leader()
				other := w.followers()[0]
				slow.card.set(8*time.Second, nil)
				for range 2 * logBytes / c.commandBytes {
					_, err := w.propose(slow, strings.Repeat("x", c.commandBytes), time.Second)
					if err != nil && !errors.Is(err, raft.ErrLogFull) {
						t.Fatal(err)
					}
				}
				if size := w.status(slow).LogBytes; size <= logBytes {
					t.Fatalf("the log has only %d bytes", size)
				}
				slow.card.set(time.Millisecond, nil)
				w.eventually("the log has room", func() bool { return w.status(slow).LogBytes <= logBytes })
				w.mustPropose(slow, "after the fault")

				w.halt(slow)
				w.boot(slow, nil)
				w.mustPropose(slow, "after a restart")
				w.eventually("all commands are back", func() bool { return len(slow.app.all()) == len(other.app.all()) })
			})
		})
	}
}
