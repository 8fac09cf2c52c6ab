package crowd

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"
)

// tally collects the results of one kind of call.
type tally struct {
	mu     sync.Mutex
	took   []time.Duration // of the successful calls
	failed int
	first  error
}

func (t *tally) add(began time.Time, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.failed++
		t.first = cmp.Or(t.first, err)
		return
	}
	t.took = append(t.took, time.Since(began))
}

func (t *tally) ended() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.took) + t.failed
}

// print needs all calls to have ended.
func (t *tally) print(name string) {
	slices.Sort(t.took)
	fmt.Printf("| %s | %d | %d | %s | %s | %s |\n", name, len(t.took), t.failed, t.percentile(50), t.percentile(99), t.percentile(100))
}

func (t *tally) percentile(p int) string {
	if len(t.took) == 0 {
		return "-"
	}
	took := t.took[(len(t.took)*p+99)/100-1]
	if took >= time.Second {
		return fmt.Sprintf("%.1f s", took.Seconds())
	}
	return fmt.Sprintf("%.1f ms", took.Seconds()*1000)
}
