package agentsim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// history has all faults, calls and log lines of a seed, and the violations among them.
type history struct {
	began time.Time

	mu         sync.Mutex
	text       bytes.Buffer
	violations []string
	counts     counts
}

// counts tells how often something has happened, so that a judge without work is noticed.
type counts map[string]int

func (c counts) String() string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(c)) {
		lines = append(lines, fmt.Sprintf("%9d %s", c[name], name))
	}
	return strings.Join(lines, "\n")
}

func (h *history) note(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fmt.Fprintf(&h.text, "%9.3f %s\n", time.Since(h.began).Seconds(), fmt.Sprintf(format, args...))
}

func (h *history) count(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.counts[name]++
}

func (h *history) violate(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	h.note("VIOLATION: %s", text)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.violations = append(h.violations, text)
}

func (h *history) failed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.violations) > 0
}

// must records an error of the simulation itself.
func (h *history) must(err error) {
	if err != nil {
		h.violate("the simulation cannot go on: %v", err)
	}
}
