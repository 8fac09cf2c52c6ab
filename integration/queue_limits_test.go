package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
)

func TestQueueLimitsAreFindings(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var last api.Lock
	for i := range lock.MaxSessions {
		var err error
		last, err = a.client.AcquireLock(t.Context(), fmt.Sprint("~", i), client.AcquireOptions{TTL: 15 * time.Minute})
		must(err)
	}
	a.run("present", "here", "yes")
	a.awaitFinding("program_refused", "512 workers")
	must(a.client.ReleaseLock(t.Context(), last.Name, last.Token))
	a.awaitCLI("get", "here")
	if found := fmt.Sprint(a.mustStatus().Findings); strings.Contains(found, "program_refused") {
		t.Errorf("the finding stays: %s", found)
	}

	for i := range queue.MaxQueues {
		_, err := a.client.PutJob(t.Context(), fmt.Sprint(i), nil, client.JobOptions{})
		must(err)
	}
	a.expect(1, "queue_full", "queue", "put", testQueue, "bed 1")
	a.awaitFinding("program_refused", "256 queues")
}
