package outbox

import (
	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/queue"
)

const (
	// MaxBytes limits all files of the outbox together.
	MaxBytes = 1 << 30
	// setAsideBytes has room for the smallest segment of every queue, and for the keys while they are written anew.
	setAsideBytes = queue.MaxQueues*minSegmentBytes + 2*maxKeyBytes
)

// lastRoom makes a backlog leave as much room free as it takes, up to 32 MiB.
var lastRoom = fair.Pool{Reserve: 32 << 20, Factor: 1}

// checkRoom returns ErrFull or ErrCardFull if own may not get a segment of so many bytes. The number of backlogs is
// shared among the users, and the bytes among the queues. cardRoom is what the card has beside its last tenth.
func checkRoom(backlogs map[string]Backlog, own Backlog, bytes int, cardRoom int64) error {
	free := MaxBytes - setAsideBytes
	// backlogsOfUser counts the backlogs that the user has begun, and those of each group around the user.
	backlogsOfUser := make([]int, len(own.User))
	for _, bl := range backlogs {
		free -= max(bl.Bytes-minSegmentBytes, 0)
		for i := range min(len(own.User), len(bl.User)) {
			if own.User[i] == bl.User[i] {
				backlogsOfUser[i]++
			}
		}
	}
	_, exists := backlogs[own.Queue]
	isSetAside := !exists && bytes == minSegmentBytes
	switch {
	case !exists && !fair.Queues.Admits(queue.MaxQueues-len(backlogs), 1, backlogsOfUser...):
		return ErrFull
	case !isSetAside && !lastRoom.Admits(free, bytes, own.Bytes):
		return ErrFull
	case !lastRoom.Admits(int(min(max(cardRoom, 0), MaxBytes)), bytes, own.Bytes):
		return ErrCardFull
	}
	return nil
}

// anySize admits a segment that the outbox needs for what it has promised already.
func anySize(int) error { return nil }
