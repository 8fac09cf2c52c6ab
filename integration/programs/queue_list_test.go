package programs

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueListShowsWorkersAndTimes(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	shows := func(pattern string, args ...string) {
		t.Helper()
		lab.Eventually(t, pattern, time.Minute, func() error {
			if out := a.Must(args...); !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("the output is\n%s", out)
			}
			return nil
		})
	}
	work(a, "sleep 600")
	a.Must("queue", "put", "watr", "now")
	a.Must("queue", "put", "--after", "2h", "--within", "10m", "--ordered", "watr", "later")
	shows(`watr +1 +0 +0 +0 .* 1 +0 +\d.*\nwater +0 .* 0 +1 +-`, "queue", "list")
	shows(`scheduled .* later .* due in`, "queue", "list", "watr", "scheduled")
	shows(`"ordered":true.*"within_ms":600000`, "queue", "list", "--json", "watr")
	a.Fails([]string{"queue", "put", "--within", "0", "watr", "never"}, 2, "--within")

	a.Must("queue", "put", testQueue, "hangs")
	shows(`hangs .* running for`, "queue", "list", testQueue)
	shows(`"running_ms":`, "queue", "list", "--json")
	awaitOutput(t, a.Run("queue", "retry", testQueue, "running"), "edgeraft queue drop water running")
}
