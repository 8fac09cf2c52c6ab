package failover

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// The timers of a wrapper may be late, but those of its program stay as exact as they are without edgeraft.
func TestProgramKeepsItsTimerSlack(t *testing.T) {
	t.Parallel()
	usual, err := os.ReadFile("/proc/self/timerslack_ns")
	if err != nil {
		t.Fatal(err)
	}
	net := lab.New(t, 1)
	a := harness.NewAgent(t, net, 1, "EDGERAFT_DISCOVERY=off")
	a.Start()
	clustertest.Init(t, a)
	const script = `wrapper=$(awk '$1 == "PPid:" { print $2 }' /proc/$PPID/status); cat /proc/$wrapper/timerslack_ns /proc/self/timerslack_ns`
	got := strings.Fields(a.Must("lock", "boiler", "--", "sh", "-c", script))
	if want := []string{"1000000", strings.TrimSpace(string(usual))}; !slices.Equal(got, want) {
		t.Errorf("wrapper and program have the slacks %v, want %v", got, want)
	}
}
