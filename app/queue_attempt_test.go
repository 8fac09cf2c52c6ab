package app

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
)

// takeBatch returns the waiting jobs of the queue q, and the call that ends their worker's session.
func (s *sensor) takeBatch() (jobs []api.Job, release string) {
	var session api.Lock
	decode(s.t, s.program.call("POST", "/v1/locks/~w/acquire", "").body, &session)
	var taken api.Jobs
	decode(s.t, s.program.call("POST", fmt.Sprint("/v1/queues/q/take?batch=10&lock=~w&token=", session.Token), "").body, &taken)
	return taken.Jobs, fmt.Sprint("POST /v1/locks/~w/release?token=", session.Token)
}

func doneCall(j api.Job) string {
	return fmt.Sprintf("POST /v1/queues/q/done?id=%d&receipt=%d", j.ID, j.Receipt)
}

func TestDoneForAPartOfABatchIsRefused(t *testing.T) {
	s := newSensor(t, lock.LevelBatches)
	s.program.expect("POST /v1/queues/q/put/batch "+batchBody("a", "b", "c"), 200, committed)
	jobs, _ := s.takeBatch()
	upTo := func(j api.Job) string { return fmt.Sprint("&last=", j.ID) }
	advice := fmt.Sprintf("id=%d and last=%d", jobs[0].ID, jobs[2].ID)
	for _, part := range []string{doneCall(jobs[0]), doneCall(jobs[2]), doneCall(jobs[0]) + upTo(jobs[1]), doneCall(jobs[1]) + upTo(jobs[2])} {
		s.program.expect(part, 400, advice)
	}
	s.program.expect("GET /v1/queues", 200, `"running":3`)
	for range 2 {
		s.program.expect(doneCall(jobs[0])+upTo(jobs[2]), 200, "")
	}
	s.delivers()
}

func TestDoneForABatchAfterAFailureIsRefused(t *testing.T) {
	for _, report := range []string{"fail", "return"} {
		s := newSensor(t, lock.LevelBatches)
		s.program.expect("POST /v1/queues/q/put/batch "+batchBody("a", "b", "c"), 200, committed)
		jobs, release := s.takeBatch()
		for _, call := range []string{strings.Replace(doneCall(jobs[1]), "done", report, 1), release} {
			s.program.expect(call, 200, "")
			s.program.expect(fmt.Sprint(doneCall(jobs[0]), "&last=", jobs[2].ID), 409, api.CodeJobLost)
		}
		s.delivers("a", "b", "c")
	}
}

func TestLateDoneLeavesNoGapInASubscription(t *testing.T) {
	s := newSensor(t, lock.KnownLevel())
	_, err := s.socket.server.queues.subscribe(t.Context(), &request{name: "q"})
	s.must(err)
	s.program.expect("POST /v1/propose/batch "+batchBody("a", "b", "c"), 200, "")
	jobs, release := s.takeBatch()
	s.program.expect(release, 200, "")
	s.program.expect(doneCall(jobs[1]), 409, api.CodeJobLost)
	s.program.expect(doneCall(jobs[0]), 200, "")
	s.program.expect("GET /v1/queues", 200, `"waiting":2`)
}
