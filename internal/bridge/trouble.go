package bridge

import (
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// trouble is the last failure at a broker.
type trouble struct {
	mu  sync.Mutex
	err error     // nil while all is well
	due time.Time // from when it needs a person
}

// report gives a broker that does not answer the time for a restart. A nil error ends the trouble.
func (t *trouble) report(err error, refused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case refused:
		t.due = time.Now()
	case t.err == nil:
		t.due = time.Now().Add(health.MissingAfter)
	}
	t.err = err
}

// text returns the failure if it needs a person, and otherwise "".
func (t *trouble) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil || time.Now().Before(t.due) {
		return ""
	}
	return t.err.Error()
}

// last returns the failure also before it needs a person, or "".
func (t *trouble) last() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		return ""
	}
	return t.err.Error()
}
