package harness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/app/api"
)

// Collector stores written text and returns it as whole lines.
type Collector struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (c *Collector) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.Write(p)
}

func (c *Collector) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.String()
}

func (c *Collector) Lines() []string {
	lines := strings.SplitAfter(c.String(), "\n")
	return lines[:len(lines)-1] // without the incomplete last line
}

func ParseEvent(line string) (api.Event, error) {
	var e api.Event
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		return e, fmt.Errorf("watch printed %q: %w", line, err)
	}
	if e.Error != nil {
		return e, fmt.Errorf("watch ended with %+v", *e.Error)
	}
	return e, nil
}
