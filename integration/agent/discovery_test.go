package agent

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Three devices on a network discover each other at their addresses. An isolated device discovers
// new devices after the isolation ends.
func TestDiscovery(t *testing.T) {
	t.Parallel()
	n := lab.New(t, 3)
	var devices []*lab.Process
	start := func(i int) {
		devices = append(devices, n.Start(i, lab.Command{Name: fmt.Sprintf("device %d", i),
			Args: []string{os.Args[0], strconv.Itoa(i)}, Env: []string{harness.EnvRole + "=" + roleDiscover}}))
	}
	finds := func(i, j int) {
		t.Helper()
		lab.Eventually(t, fmt.Sprintf("device %d finds %d", i, j), 30*time.Second, func() error {
			log := devices[i-1].Log()
			if want := fmt.Sprintf("found %s %s:%d", deviceID(j), n.Addr(j), 7000+j); !strings.Contains(log, want) {
				return fmt.Errorf("no %q in:\n%s", want, log)
			}
			return nil
		})
	}
	start(1)
	start(2)
	finds(1, 2)
	finds(2, 1)
	n.Isolate(1)
	start(3)
	finds(2, 3)
	finds(3, 2)
	if log := devices[0].Log(); strings.Contains(log, string(deviceID(3))) {
		t.Errorf("device 1 is cut off, yet found device 3:\n%s", log)
	}
	n.Heal()
	finds(1, 3)
	finds(3, 1)
}
