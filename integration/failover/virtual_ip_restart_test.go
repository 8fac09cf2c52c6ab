package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The pause before the third restart is longer than the lifetime of the address. A program may bind to it.
func TestRestartedProgramHasItsAddress(t *testing.T) {
	t.Parallel()
	const ip, starts = "10.77.0.50", 4
	a := harness.LoneAgent(t)
	seen := filepath.Join(t.TempDir(), "seen")
	a.Net.Start(a.Number, lab.Command{Name: "the wrapper", Env: a.Env, Args: a.CommandLine(
		"lock", "--restart", "--ttl", "5s", "--ip", ip+"/24", "web", "--", "sh", "-c", `ip -brief -4 address show eth0 >>"$0"`, seen)})
	var text []byte
	lab.Eventually(t, "the program has been restarted", 10*harness.LockTTL*harness.Slowness, func() error {
		if text, _ = os.ReadFile(seen); strings.Count(string(text), "\n") < starts {
			return fmt.Errorf("it has seen %q", text)
		}
		return nil
	})
	if strings.Count(string(text), ip) < starts {
		t.Errorf("at its starts, the program has seen:\n%s", text)
	}
}
