package bridge

import (
	"fmt"
	"sync"
	"time"
)

const (
	// lossShown is how long losses count.
	lossShown = 10 * time.Minute
	// maxBreaks lost connections need a person. A rehearsed failover of the broker causes fewer.
	maxBreaks = 8
)

// losses has the failures that are over at once, and so are no lasting trouble.
type losses struct {
	mu        sync.Mutex
	breaks    [maxBreaks]time.Time // of the last connections, oldest first
	lastBreak error
	command   string // the last one that the broker did not take
	commandAt time.Time
}

// addConnection records the end of a connection on which the bridge was online.
func (l *losses) addConnection(err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	copy(l.breaks[:], l.breaks[1:])
	l.breaks[maxBreaks-1] = now
	l.lastBreak = err
}

func (l *losses) addCommand(index uint64, err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.command = fmt.Sprintf("clients did not get the command of index %d: %v", index, err)
	l.commandAt = now
}

// text returns what needs a person, or "".
func (l *losses) text(now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case now.Sub(l.breaks[0]) < lossShown:
		return fmt.Sprintf("the connection broke %d times in %.0f minutes, last with: %v", maxBreaks, lossShown.Minutes(), l.lastBreak)
	case now.Sub(l.commandAt) < lossShown:
		return l.command
	}
	return ""
}
