package bridge

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// refusalShown is how long the status shows a refused request. Plain clients learn of it in no other way.
const refusalShown = 5 * time.Minute

var delayNotice = fmt.Sprintf("clients send more than %d requests a second; these wait, and only the broker's log tells whether it has dropped any", requestsPerSecond)

// tally counts for the status.
type tally struct {
	mu          sync.Mutex
	online      bool
	keys        int
	requests    uint64
	delayed     uint64
	refused     map[string]uint64 // by the codes of package api
	unpublished uint64
	refusal     string // the last one
	refusedAt   time.Time
	overload    string // the last sign that requests are lost because there are too many
	overloadAt  time.Time
}

func (t *tally) change(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *tally) setOnline(online bool) { t.change(func() { t.online = online }) }
func (t *tally) setKeys(n int)         { t.change(func() { t.keys = n }) }
func (t *tally) addRequest()           { t.change(func() { t.requests++ }) }
func (t *tally) addUnpublished()       { t.change(func() { t.unpublished++ }) }

func (t *tally) addRefused(code, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.refused == nil {
		t.refused = map[string]uint64{}
	}
	t.refused[code]++
	if code == api.CodeTooMany {
		t.overload = text
		t.overloadAt = time.Now()
		return
	}
	t.refusal = text
	t.refusedAt = time.Now()
}

// addDelayed tells the person, because nobody sees what the broker drops from its queue.
func (t *tally) addDelayed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.delayed++
	t.overload = delayNotice
	t.overloadAt = time.Now()
}

func (t *tally) addUnanswered(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unpublished++
	t.refusal = text
	t.refusedAt = time.Now()
}

func (t *tally) facts() Facts {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := Facts{Status: api.Bridge{State: api.BridgeOffline, Requests: t.requests, Delayed: t.delayed, Refused: map[string]uint64{}, Unpublished: t.unpublished}}
	maps.Copy(f.Status.Refused, t.refused)
	if t.online {
		f.Status.State = api.BridgeOnline
		f.Status.Keys = uint64(t.keys)
	}
	if time.Since(t.refusedAt) < refusalShown {
		f.Refusal = t.refusal
	}
	if time.Since(t.overloadAt) < refusalShown {
		f.Overload = t.overload
	}
	return f
}
