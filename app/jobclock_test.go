package app

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// cronSite has devices that share one state. Its cluster time stands still, as in an outage.
type cronSite struct {
	t       *testing.T
	dir     string
	history *History
	node    *instantNode
}

const (
	attic  raft.NodeID = "aaaaaaaaaaaaaaaa"
	cellar raft.NodeID = "cccccccccccccccc"
	// jobRuns stands for a call that is not refused.
	jobRuns = "runs"
)

func onCronSite(t *testing.T, test func(c *cronSite)) {
	dir := t.TempDir()
	testenv.BubbleFor(t, 48*time.Hour, func(t *testing.T) {
		history := NewHistory(historyBytes)
		c := &cronSite{t, dir, history, newInstantNode(history, envelope.Limits{})}
		// The first entry of a real log is no start of a job.
		c.expect(c.boot("ffffffffffffffff"), "other", "", jobRuns)
		test(c)
	})
}

func (c *cronSite) boot(id raft.NodeID) *Server {
	config := c.node.config(c.history)
	config.Locks = lock.NewAgent(new(lock.State), c.node, id, 1, time.Second)
	config.JobFile = filepath.Join(c.dir, string(id))
	s := New(config)
	if err := s.awaitStarts(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// expect asks for a daily job, and compares the cause of the refusal.
func (c *cronSite) expect(s *Server, job, key, want string) {
	c.t.Helper()
	req := &request{socket: s.main, name: job, key: key, query: map[string]string{"every": "24h"}, w: httptest.NewRecorder()}
	req.r = httptest.NewRequest(http.MethodPost, "/", nil)
	got := jobRuns
	_, err := s.startOnce(c.t.Context(), req)
	if err != nil {
		got = failureOf(err).Cause
	}
	if got != want {
		c.t.Errorf("got %q, want %q: %v", got, want, err)
	}
}

func TestASkippedJobHasItsCause(t *testing.T) {
	onCronSite(t, func(c *cronSite) {
		runner := c.boot(attic)
		other := c.boot(cellar)
		c.expect(runner, "backup", "1", jobRuns)
		c.expect(runner, "backup", "2", api.CauseRanHere)
		c.expect(other, "backup", "3", api.CauseRanElsewhere)
		c.expect(other, "backup", "3", api.CauseRanElsewhere) // the answer was lost
		c.expect(other, "backup", "4", api.CauseAskedBefore)
		c.expect(c.boot(cellar), "backup", "5", api.CauseTimeUnknown)

		<-time.After(23 * time.Hour) // summer time has begun
		c.expect(runner, "backup", "6", jobRuns)
		c.expect(other, "backup", "7", api.CauseRanElsewhere)
	})
}

func TestADueJobRunsOnceAfterAPowerCut(t *testing.T) {
	for _, order := range [][]raft.NodeID{{attic, cellar}, {cellar, attic}} {
		onCronSite(t, func(c *cronSite) {
			c.expect(c.boot(attic), "backup", "", jobRuns)
			c.boot(cellar).noteJobs()
			<-time.After(21 * time.Hour)
			c.expect(c.boot(attic), "backup", "", api.CauseRanHere)
			<-time.After(3 * time.Hour)
			first := c.boot(order[0])
			second := c.boot(order[1])
			c.expect(first, "backup", "", jobRuns)
			c.expect(second, "backup", "", api.CauseRanElsewhere)
		})
	}
}

func TestADamagedJobFileIsNoSilentSkip(t *testing.T) {
	onCronSite(t, func(c *cronSite) {
		c.expect(c.boot(attic), "backup", "", jobRuns)
		if err := os.WriteFile(filepath.Join(c.dir, string(cellar)), []byte("\x00"), 0o600); err != nil {
			t.Fatal(err)
		}
		<-time.After(24 * time.Hour)
		c.expect(c.boot(cellar), "backup", "", api.CauseTimeUnknown)
	})
}

func TestTheFormatOfTheJobFile(t *testing.T) {
	const golden = `{"format":1,"pauses":[{"key":"edgeraft/once/backup","index":7,"deadline":9000,"end":"2027-01-09T03:00:00Z"}]}`
	j := jobClock{path: filepath.Join(t.TempDir(), "once.json")}
	if err := os.WriteFile(j.path, []byte(golden), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := j.load(); err != nil {
		t.Fatal(err)
	}
	timer := j.timers[onceStartKey{onceKey("backup"), 7, 9000}]
	if timer == nil || !timer.end.Equal(time.Date(2027, 1, 9, 3, 0, 0, 0, time.UTC)) {
		t.Errorf("the timer is %+v", timer)
	}
}
